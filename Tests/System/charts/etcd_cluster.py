"""Checks Charts/etcd-cluster. monitoring.chart runs its rules and relabelings."""

import json
import re
import unittest
from typing import Any

from monitoring import ROOT, CommandFailed, alerts, documents, run

from charts import CLUSTER, PLAINTEXT, names, of_kind, one, parent, render

# What a parent's own template gets for the dependency with the alias etcd.
CLIENT = """
kind: Client
metadata: {name: client}
{{- range list "name" "endpoint" "clientSecret" "rootSecret" }}
{{ . }}: {{ include (print "etcd-cluster." .) $.Subcharts.etcd | quote }}
{{- end }}
"""
VOLUME = {"enabled": True}
EXTERNAL = {"endpoints": ["https://a:2379", "https://b:2379"], "tls": {"secretName": "own"}}
MONITOR = {"podMonitor": {"enabled": True}}
NO_METRICS_PORT = {"separateMetricsPort": False}


def spec(**values: Any) -> Any:
    return one("EtcdCluster", CLUSTER, **values)["spec"]


def client(**values: Any) -> list[str]:
    with parent(CLUSTER, "etcd", template=CLIENT) as chart:
        found = one("Client", chart, etcd=values)
    return [found[key] for key in ("name", "endpoint", "clientSecret", "rootSecret")]


class ClusterChart(unittest.TestCase):
    def test_the_mode_alone_gives_one_cluster_with_no_other_field(self) -> None:
        [cluster] = render(CLUSTER, **PLAINTEXT)
        self.assertEqual(names([cluster]), {"EtcdCluster/app-etcd-cluster"})
        self.assertEqual(cluster["spec"], PLAINTEXT)

    def test_the_mode_is_required_and_an_upgrade_says_which_keeps_clients_working(self) -> None:
        cases: list[Any] = [None, {}, {"mode": ""}, {"client": {"allowPlaintext": True}}]
        for tls in cases:
            with self.assertRaisesRegex(CommandFailed, "tls.mode is required: set it to Auto"):
                render(CLUSTER, tls=tls)
        with self.assertRaisesRegex(CommandFailed, "Disabled keeps the clients of a plaintext"):
            run("helm", "template", "app", CLUSTER, "--kube-version", "1.29.0", "--is-upgrade")

    def test_the_samples_pass_through_unchanged(self) -> None:
        paths = sorted(ROOT.glob("Manifests/kubernetes/samples/*.yaml"))
        for path in [*paths, ROOT / "Manifests/samples/tuned.yaml"]:
            for sample in of_kind("EtcdCluster", documents(path.read_text())):
                values = sample["spec"]
                if "external" not in values:
                    values = {"tls": {"mode": "Auto"}} | values
                self.assertEqual(spec(**values), values, path)

    def test_a_dependency_keeps_empty_and_zero_values_and_drops_nulls(self) -> None:
        kept = PLAINTEXT | {
            "replicas": 0,
            "auth": {"enabled": False},
            "pod": {"securityContext": {}},
            "storage": {"quota": 8 << 30},
        }
        with parent(CLUSTER, "etcd") as chart:
            values = {"etcd": kept | {"enabled": True, "service": None}, "global": {"region": "n"}}
            self.assertEqual(one("EtcdCluster", chart, **values)["spec"], kept)
        self.assertEqual(spec(pod={"securityContext": None}), PLAINTEXT | {"pod": {}})

    def test_the_chart_hides_no_field_of_the_spec(self) -> None:
        [fields] = documents((CLUSTER / "files/fields.yaml").read_text())
        [values] = documents((CLUSTER / "values.yaml").read_text())
        shared = {*values, "enabled", "global"} & set(fields["spec"])
        self.assertEqual(shared, {"commonLabels", "commonAnnotations"})

    def test_each_user_becomes_an_etcduser_of_the_cluster(self) -> None:
        shop = {"permissions": [{"prefix": "/shop/", "access": "Read"}], "secretNamespaces": ["a"]}
        objects = render(CLUSTER, users={"shop": shop, "cart": {}, "gone": None}, **PLAINTEXT)
        found = {user["metadata"]["name"]: user["spec"] for user in of_kind("EtcdUser", objects)}
        cluster = {"cluster": "app-etcd-cluster"}
        self.assertEqual(found, {"shop": shop | cluster, "cart": cluster})
        self.assertEqual(of_kind("EtcdCluster", objects)[0]["spec"], PLAINTEXT)
        with self.assertRaisesRegex(CommandFailed, "permission"):
            render(CLUSTER, users={"shop": {"permission": []}}, **PLAINTEXT)

    def test_a_user_may_have_every_field_of_the_spec(self) -> None:
        [crd] = documents((ROOT / "Manifests/crds/etcdusers.yaml").read_text())
        spec = crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
        users = json.loads((CLUSTER / "values.schema.json").read_text())["properties"]["users"]
        allowed = users["additionalProperties"]["properties"]
        self.assertEqual({*allowed, "cluster"}, set(spec["properties"]))

    def test_each_enabled_alias_is_a_cluster_of_its_own(self) -> None:
        with parent(CLUSTER, "etcd", "etcdEvents", "spare") as chart:
            values = {"etcd": PLAINTEXT, "etcdEvents": PLAINTEXT, "spare": {"enabled": False}}
            found = names(render(chart, "etcd-events", **values))
        self.assertEqual(found, {"EtcdCluster/etcd-events-etcd", "EtcdCluster/etcd-events"})

    def test_a_parent_gets_the_endpoint_and_the_secrets(self) -> None:
        self.assertEqual(client(**PLAINTEXT), ["app-etcd", "http://app-etcd.shop.svc:2379", "", ""])
        moved = client(nameOverride="db", service={"port": 80}, **PLAINTEXT)
        self.assertEqual(moved[:2], ["app-db", "http://app-db.shop.svc:80"])
        secure = client(fullnameOverride="db", tls={"mode": "Auto"}, auth={"enabled": True})
        self.assertEqual(secure, ["db", "https://db.shop.svc:2379", "db-client", "db-root"])

    def test_common_metadata_reaches_the_spec_without_ownership_keys(self) -> None:
        labels = {"team": "db", "app.kubernetes.io/part-of": "shop"}
        owners = ["app.kubernetes.io/instance", "app.kubernetes.io/managed-by", "helm.sh/chart"]
        annotations = {"owner": "db", "argocd.argoproj.io/sync-wave": "1"}
        objects = render(
            CLUSTER,
            commonLabels=labels | dict.fromkeys(owners, "other"),
            commonAnnotations=annotations,
            backupVolume=VOLUME,
            monitoring=MONITOR | {"rules": {"enabled": True}},
        )
        self.assertEqual(len(objects), 4)
        for item in objects:
            self.assertLessEqual(labels.items(), item["metadata"]["labels"].items())
            self.assertLessEqual(annotations.items(), item["metadata"]["annotations"].items())
        found = of_kind("EtcdCluster", objects)[0]["spec"]
        self.assertEqual(set(found), {"commonLabels", "commonAnnotations", "backup", "tls"})
        self.assertEqual(found["commonLabels"], labels)
        self.assertEqual(found["commonAnnotations"], {"owner": "db"})

    def test_the_backup_volume_is_the_store_and_outlives_the_release(self) -> None:
        backup = {"schedule": "@hourly", "store": {"pvc": {"path": "etcd"}}}
        claim, cluster = render(CLUSTER, backupVolume=VOLUME, backup=backup)
        self.assertEqual(claim["metadata"]["annotations"]["helm.sh/resource-policy"], "keep")
        store = {"pvc": {"claimName": claim["metadata"]["name"], "path": "etcd"}}
        self.assertEqual(cluster["spec"], PLAINTEXT | {"backup": backup | {"store": store}})

    def test_the_monitor_of_a_new_cluster_names_no_secret(self) -> None:
        for mode in ("Auto", "Provided", "Disabled"):
            found = one("PodMonitor", CLUSTER, tls={"mode": mode}, monitoring=MONITOR)
            [endpoint] = found["spec"]["podMetricsEndpoints"]
            self.assertEqual(set(endpoint), {"port", "relabelings"})

    def test_the_monitor_presents_a_certificate_where_one_is_required(self) -> None:
        def secrets(tls: Any, name: str = "") -> Any:
            monitoring = {"podMonitor": {"enabled": True, "clientSecret": name}}
            values = {"tls": tls, "settings": NO_METRICS_PORT, "monitoring": monitoring}
            found = one("PodMonitor", CLUSTER, fullnameOverride="c", **values)
            config = found["spec"]["podMetricsEndpoints"][1]["tlsConfig"]
            return config["ca"]["secret"]["name"], config.get("keySecret", {}).get("name")

        self.assertEqual(secrets({"mode": "Auto"}), ("c-client", "c-client"))
        self.assertEqual(secrets({"mode": "Provided"}, "own"), ("c-client", "own"))
        optional = {"mode": "Provided", "client": {"requireCertificate": False}}
        self.assertEqual(secrets(optional), ("c-client", None))

    def test_every_metric_in_the_rules_is_limited_to_the_cluster(self) -> None:
        settings = {"enabled": True, "disabled": ["EtcdSlowDisk"], "runbookURL": "https://docs"}
        rule = one("PrometheusRule", CLUSTER, fullnameOverride="c", monitoring={"rules": settings})
        found = alerts(rule["spec"]["groups"])
        self.assertIn("EtcdNoQuorum", found)
        self.assertFalse({"EtcdSlowDisk", "EtcdOperatorAbsent"} & set(found))
        for name, alert in found.items():
            rest, count = re.subn(r'\w+\{namespace="shop", cluster="c"[^}]*\}', "", alert["expr"])
            self.assertGreater(count, 0, name)
            # A colon is in a recorded metric's name, unless it is in a subquery's range.
            self.assertNotRegex(rest, r"{|:(?!\w+\])|etcd_|\bup\b", name)
            self.assertRegex(alert["annotations"]["runbook_url"], "^https://docs#")

    def test_an_external_etcd_gets_no_field_or_alert_that_needs_members(self) -> None:
        store = {"pvc": {"claimName": "app-etcd-cluster-backups"}}
        expected = {"external": EXTERNAL, "backup": {"store": store}}
        self.assertEqual(spec(external=EXTERNAL, backupVolume=VOLUME), expected)
        self.assertEqual(client(external=EXTERNAL), ["app-etcd", "https://a:2379", "", ""])
        monitoring = {"rules": {"enabled": True}}
        rule = one("PrometheusRule", CLUSTER, external=EXTERNAL, monitoring=monitoring)
        found = set(alerts(rule["spec"]["groups"]))
        self.assertLessEqual({"EtcdNoQuorum", "EtcdBackupStale"}, found)
        self.assertFalse({"EtcdMemberNotScraped", "EtcdSlowDisk"} & found)

    def test_misspelled_or_contradictory_values_are_refused(self) -> None:
        s3 = {"store": {"s3": {"bucket": "b", "region": "r"}}}
        claim = {"store": {"pvc": {"claimName": "own"}}}
        certificate = {"podMonitor": {"enabled": True, "clientSecret": "own"}}
        provided = {"tls": {"mode": "Provided"}, "settings": NO_METRICS_PORT}
        cases: list[tuple[str, Any]] = [
            ("unknown value replicaCount: .* replicas", {"replicaCount": 3}),
            ("unknown value backup.store.s4: .* s3", {"backup": {"store": {"s4": {}}}}),
            ("storage must be a map", {"storage": "8Gi"}),
            ("storageClass", {"backupVolume": {"storageClass": "fast"}}),
            ("both name a backup store", {"backupVolume": VOLUME, "backup": s3}),
            ("both name a backup store", {"backupVolume": VOLUME, "backup": claim}),
            ("needs a client certificate", {**provided, "monitoring": MONITOR}),
            ("has no TLS", {"monitoring": certificate}),
            ("no member Pods", {"external": EXTERNAL, "monitoring": MONITOR}),
            ("unknown alert X", {"monitoring": {"rules": {"enabled": True, "disabled": ["X"]}}}),
            ("at most 52", {"fullnameOverride": "a" * 53}),
            ("starting with a letter", {"fullnameOverride": "1st"}),
        ]
        for message, values in cases:
            with self.assertRaisesRegex(CommandFailed, message):
                render(CLUSTER, **values)
