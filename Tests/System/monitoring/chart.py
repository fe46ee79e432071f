"""Checks what the charts render for monitoring."""

import json
import re
import tempfile
import unittest
from pathlib import Path
from typing import Any

from charts import CLUSTER, one

from monitoring import (
    ROOT,
    SOURCE,
    CommandFailed,
    alerts,
    dashboard,
    documents,
    rule_groups,
    run,
)

SECURE = {"namespace": "shop", "name": "secure"}


def render(kind: str, **values: Any) -> list[Any]:
    values = {"image": {"repository": "etcd-operator"}, "crds": {"install": False}, **values}
    text = run(
        *("helm", "template", "etcd-operator", ROOT / "Charts/etcd-operator"),
        *("--namespace", "system", "--kube-version", "1.29.0", "--values", "-"),
        stdin=json.dumps(values),
    )
    return [document for document in documents(text) if document["kind"] == kind]


def monitors(*tls_clusters: Any, **values: Any) -> list[Any]:
    settings = {"podMonitors": {"enabled": True, "tlsClusters": tls_clusters}}
    return render("PodMonitor", monitoring=settings, **values)


def target(
    monitor: Any,
    namespace: str,
    cluster: str,
    *,
    has_metrics_port: bool = False,
    endpoint: int = 0,
    host: str = "127.0.0.1",
) -> Any:
    """The labels of a cluster's first Pod after relabeling, or None if Prometheus drops it."""
    labels = {
        "__meta_kubernetes_namespace": namespace,
        "__meta_kubernetes_pod_label_etcd_operator_dev_cluster": cluster,
        "__meta_kubernetes_pod_label_etcd_operator_dev_member": f"{cluster}-0",
    }
    if has_metrics_port:
        labels["__meta_kubernetes_pod_label_etcd_operator_dev_metrics_port"] = "2384"
    keys = {"sourceLabels": "source_labels", "targetLabel": "target_label"}
    job = {
        "job_name": "pods",
        "static_configs": [{"targets": [f"{host}:2379"], "labels": labels}],
        "relabel_configs": [
            {keys.get(key, key): value for key, value in step.items()}
            for step in monitor["spec"]["podMetricsEndpoints"][endpoint]["relabelings"]
        ],
    }
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump({"scrape_configs": [job]}, file)
        file.flush()
        found = run("promtool", "check", "service-discovery", "--timeout=1s", file.name, "pods")
    return json.loads(found)[0]["labels"] or None


class Chart(unittest.TestCase):
    def test_monitoring_is_off_by_default_and_with_the_values_of_an_older_release(self) -> None:
        for kind in ("PodMonitor", "PrometheusRule", "ConfigMap"):
            self.assertEqual(render(kind), [])
            self.assertEqual(render(kind, monitoring=None, statusPage=None), [])

    def test_the_status_page_is_an_option(self) -> None:
        def arguments(**values: Any) -> Any:
            pod = render("Deployment", **values)[0]["spec"]["template"]["spec"]
            return pod["containers"][0]["args"]

        self.assertNotIn("--status-page", arguments())
        self.assertEqual(arguments(statusPage=True), [*arguments(), "--status-page"])

    def test_the_rules_equal_their_source(self) -> None:
        settings = {"labels": {"release": "main"}, "rules": {"enabled": True}}
        [rule] = render("PrometheusRule", monitoring=settings)
        self.assertEqual(rule["spec"], {"groups": rule_groups()})
        self.assertEqual(rule["metadata"]["labels"]["release"], "main")

    def test_alerts_can_be_disabled_and_linked_elsewhere(self) -> None:
        url = "https://docs.example.com/etcd"
        settings = {"enabled": True, "runbookURL": url, "disabled": ["EtcdSlowDisk"]}
        [rule] = render("PrometheusRule", monitoring={"rules": settings})
        kept = alerts(rule["spec"]["groups"])
        self.assertEqual(set(kept), set(alerts(rule_groups())) - {"EtcdSlowDisk"})
        link = kept["EtcdNoQuorum"]["annotations"]["runbook_url"]
        self.assertEqual(link, f"{url}#there-is-no-quorum")

    def test_both_charts_take_other_labels_for_the_site(self) -> None:
        def rules(**settings: Any) -> list[str]:
            values = {"rules": {"enabled": True, **settings}}
            found = render("PrometheusRule", monitoring=values)
            found.append(one("PrometheusRule", CLUSTER, monitoring=values))
            return [json.dumps(rule["spec"]) for rule in found]

        for default, own in zip(rules(), rules(siteLabels=["region", "etcd_site"]), strict=True):
            self.assertIn("by (region, etcd_site, namespace, cluster)", own)
            self.assertEqual(own, re.sub(r"\bsite\b", "region, etcd_site", default))

    def test_the_dashboard_equals_its_source(self) -> None:
        [config] = render("ConfigMap", monitoring={"dashboard": {"enabled": True}})
        self.assertEqual(json.loads(config["data"]["etcd-operator.json"]), dashboard())
        self.assertEqual(config["metadata"]["labels"]["grafana_dashboard"], "1")

    def test_the_operator_monitor_selects_the_metrics_port(self) -> None:
        monitor = monitors()[0]
        pod = render("Deployment")[0]["spec"]["template"]
        [endpoint] = monitor["spec"]["podMetricsEndpoints"]
        selector = monitor["spec"]["selector"]["matchLabels"]
        self.assertLessEqual(selector.items(), pod["metadata"]["labels"].items())
        self.assertIn(endpoint["port"], [p["name"] for p in pod["spec"]["containers"][0]["ports"]])
        self.assertTrue(endpoint["honorLabels"])
        self.assertEqual(target(monitor, "system", "")["job"], "etcd-operator")

    def test_members_are_scraped_in_the_watched_namespaces(self) -> None:
        self.assertEqual(monitors()[1]["spec"]["namespaceSelector"], {"any": True})
        confined = monitors(watchNamespaces=["shop"])[1]
        self.assertEqual(confined["spec"]["namespaceSelector"], {"matchNames": ["shop"]})

    def test_a_member_is_scraped_on_its_metrics_port_if_it_has_one(self) -> None:
        monitor = monitors()[1]
        for host in ("127.0.0.1", "[::1]"):
            for has_port, port in [(True, 2384), (False, 2379)]:
                labels = target(monitor, "shop", "c", has_metrics_port=has_port, host=host)
                self.assertEqual(labels["__address__"], f"{host}:{port}")

    def test_a_tls_cluster_is_scraped_only_by_its_own_monitor(self) -> None:
        _, plain, secure = monitors(SECURE)
        self.assertIsNone(target(plain, "shop", "secure"))
        self.assertEqual(secure["metadata"]["namespace"], "shop")
        self.assertEqual(secure["spec"]["podMetricsEndpoints"][0]["scheme"], "https")
        for labels, address in [
            (target(plain, "other", "secure"), "127.0.0.1:2379"),
            (target(secure, "shop", "secure"), "secure-0.secure-peers.shop.svc:2379"),
        ]:
            found = [labels[key] for key in ("job", "cluster", "member", "__address__")]
            self.assertEqual(found, ["etcd-member", "secure", "secure-0", address])

    def test_the_client_certificate_can_be_replaced_or_left_out(self) -> None:
        def tls(**entry: str) -> Any:
            return monitors(SECURE | entry)[2]["spec"]["podMetricsEndpoints"][0]["tlsConfig"]

        ca = {"ca": {"secret": {"name": "secure-client", "key": "ca.crt"}}}
        self.assertEqual(tls(clientSecret=""), ca)
        for found, name in [(tls(), "secure-client"), (tls(clientSecret="own"), "own")]:
            certificate = {"secret": {"name": name, "key": "tls.crt"}}
            key = {"name": name, "key": "tls.key"}
            self.assertEqual(found, {**ca, "cert": certificate, "keySecret": key})

    def test_contradictory_or_misspelled_values_are_refused(self) -> None:
        no_metrics = {"enabled": False}
        with self.assertRaisesRegex(CommandFailed, "statusPage .* set metrics.enabled"):
            render("Deployment", statusPage=True, metrics=no_metrics)
        with self.assertRaisesRegex(CommandFailed, "podMonitors .* set metrics.enabled"):
            monitors(metrics=no_metrics)
        with self.assertRaisesRegex(CommandFailed, "shop .* is not in watchNamespaces"):
            monitors(SECURE, watchNamespaces=["other"])
        with self.assertRaisesRegex(CommandFailed, "tlsClusters.0.*namespace"):
            monitors({"name": "secure"})
        with self.assertRaisesRegex(CommandFailed, "unknown alert SlowDisk; .*EtcdSlowDisk"):
            render(
                "PrometheusRule", monitoring={"rules": {"enabled": True, "disabled": ["SlowDisk"]}}
            )


class ClusterChart(unittest.TestCase):
    def test_members_are_scraped_once_with_the_labels_that_the_alerts_expect(self) -> None:
        values = {"fullnameOverride": "c", "monitoring": {"podMonitor": {"enabled": True}}}
        off = {"separateMetricsPort": False}
        for mode, settings, has_port, address in [
            ("Disabled", {}, True, "127.0.0.1:2384"),
            ("Disabled", {}, False, "127.0.0.1:2379"),
            ("Auto", {}, True, "127.0.0.1:2384"),
            ("Auto", off, True, "127.0.0.1:2384"),
            ("Auto", off, False, "c-0.c-peers.shop.svc:2379"),
        ]:
            monitor = one("PodMonitor", CLUSTER, tls={"mode": mode}, settings=settings, **values)
            targets = [
                target(monitor, "shop", "c", has_metrics_port=has_port, endpoint=index)
                for index in range(len(monitor["spec"]["podMetricsEndpoints"]))
            ]
            [labels] = [labels for labels in targets if labels]
            found = [labels[key] for key in ("job", "cluster", "member", "__address__")]
            self.assertEqual(found, ["etcd-member", "c", "c-0", address])

    def test_the_rules_pass_the_cases_of_their_source_only_for_their_own_cluster(self) -> None:
        def check(cluster: str) -> None:
            """Runs every case, but expects only the alerts of the given cluster."""
            values = {"fullnameOverride": cluster, "monitoring": {"rules": {"enabled": True}}}
            rules = one("PrometheusRule", CLUSTER, **values)["spec"]
            text = (SOURCE / "alerts.test.yaml").read_text()
            # PyYAML would read a series of zeros, such as 0x9, as a hexadecimal number.
            text = re.sub(r"values: (0x\d+)(?=}|$)", r'values: "\1"', text, flags=re.MULTILINE)
            cases = documents(text.replace('namespace="n"', 'namespace="shop"'))[0]
            own = f'namespace="shop",cluster="{cluster}"'
            for case in cases["tests"]:
                case.pop("alert_rule_test", None)
                for test in case.get("promql_expr_test", []):
                    samples = test.get("exp_samples", [])
                    test["exp_samples"] = [s for s in samples if own in s["labels"]]
            with tempfile.TemporaryDirectory() as directory:
                Path(directory, "alerts.yaml").write_text(json.dumps(rules))
                Path(directory, "cases.yaml").write_text(json.dumps(cases))
                run("promtool", "test", "rules", Path(directory, "cases.yaml"))

        check("c")
        check("unrelated")
