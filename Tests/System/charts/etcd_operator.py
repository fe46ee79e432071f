"""Checks Charts/etcd-operator. monitoring.chart checks its monitoring options."""

import unittest
from typing import Any

from monitoring import CommandFailed

from charts import OPERATOR, names, of_kind, parent, render

REQUIRED = {"image": {"repository": "example/operator"}, "crds": {"install": False}}
MONITORING = {
    "podMonitors": {"enabled": True, "tlsClusters": [{"namespace": "shop", "name": "secure"}]},
    "rules": {"enabled": True},
    "dashboard": {"enabled": True},
}
COMPONENT = {"app.kubernetes.io/component": "etcd-operator"}
NO_ISTIO = {"sidecar.istio.io/inject": "false", "istio.io/dataplane-mode": "none"}


def install(release: str = "app", /, **values: Any) -> list[Any]:
    return render(OPERATOR, release, **(REQUIRED | values))


def deployment(objects: list[Any]) -> Any:
    return of_kind("Deployment", objects)[0]["spec"]


def container(objects: list[Any]) -> Any:
    return deployment(objects)["template"]["spec"]["containers"][0]


def aggregated(objects: list[Any], role: str) -> set[tuple[str, str]]:
    """The resources and verbs that a built-in role gains."""
    return {
        (resource, verb)
        for item in of_kind("ClusterRole", objects)
        if item["metadata"]["labels"].get(f"rbac.authorization.k8s.io/aggregate-to-{role}")
        for rule in item["rules"]
        for resource in rule["resources"]
        for verb in rule["verbs"]
    }


class OperatorChart(unittest.TestCase):
    def assert_named(self, objects: list[Any], name: str, app: str, release: str = "app") -> None:
        expected = {f"Deployment/{name}", f"ServiceAccount/{name}"}
        for kind in ("Role", "RoleBinding"):
            expected |= {f"{kind}/{name}-lease"}
        for kind in ("ClusterRole", "ClusterRoleBinding"):
            expected |= {f"{kind}/shop-{name}", f"{kind}/shop-{name}-nodes"}
        expected |= {f"ClusterRole/shop-{name}-view", f"ClusterRole/shop-{name}-edit"}
        self.assertEqual(names(objects), expected)
        selector = {"app.kubernetes.io/name": app, "app.kubernetes.io/instance": release}
        spec = deployment(objects)
        self.assertEqual(spec["selector"], {"matchLabels": selector})
        self.assertEqual(spec["template"]["metadata"]["labels"], selector | COMPONENT | NO_ISTIO)
        self.assertIn(f"--lease-name={name}", container(objects)["args"])

    def test_names_and_selectors_are_those_of_the_released_chart(self) -> None:
        for release, name in [
            ("etcd-operator", "etcd-operator"),
            ("my-etcd-operator-2", "my-etcd-operator-2"),
            ("123", "123-etcd-operator"),
            ("a" * 53, "a" * 53 + "-etcd-oper"),
        ]:
            self.assert_named(install(release), name, "etcd-operator", release)

    def test_a_dependency_is_named_after_its_alias_in_lower_case(self) -> None:
        for alias, app in [("etcdOperator", "etcd-operator"), ("op2", "op2"), ("my_op", "my-op")]:
            with parent(OPERATOR, alias) as chart:
                values = {alias: REQUIRED | {"enabled": True}, "global": {"region": "north"}}
                self.assert_named(render(chart, **values), f"app-{app}", app)

    def test_a_condition_turns_the_dependency_off(self) -> None:
        with parent(OPERATOR, "operator") as chart:
            self.assertEqual(render(chart, operator={"enabled": False}), [])

    def test_names_can_be_overridden(self) -> None:
        self.assert_named(install(nameOverride="short"), "app-short", "short")
        self.assert_named(install(fullnameOverride="full"), "full", "etcd-operator")

    def test_values_that_an_older_release_lacks_have_their_defaults(self) -> None:
        added = ["nameOverride", "fullnameOverride", "commonLabels", "commonAnnotations", "rbac"]
        added += ["serviceAccount", "leaderElection", "extraEnv", "extraEnvFrom"]
        self.assertEqual(install(**dict.fromkeys(added)), install())

    def test_common_metadata_is_on_every_object_but_changes_no_selector(self) -> None:
        taken = {"app.kubernetes.io/name": "other", "app.kubernetes.io/component": "other"}
        objects = install(
            commonLabels=taken | {"team": "db"},
            commonAnnotations={"owner": "db"},
            podLabels=taken | {"tier": "control"},
            podAnnotations={"owner": "pod"},
            serviceAccount={"annotations": {"role": "reader"}},
            monitoring=MONITORING,
        )
        selector = deployment(install())["selector"]["matchLabels"]
        for item in objects:
            metadata = item["metadata"]
            self.assertLessEqual((selector | {"team": "db"}).items(), metadata["labels"].items())
            own = {"role": "reader"} if item["kind"] == "ServiceAccount" else {}
            self.assertEqual(metadata["annotations"], {"owner": "db"} | own)
        self.assertEqual(deployment(objects)["selector"]["matchLabels"], selector)
        labels = selector | COMPONENT | NO_ISTIO | {"team": "db", "tier": "control"}
        pod = deployment(objects)["template"]["metadata"]
        annotations = {"owner": "pod", "linkerd.io/inject": "disabled"}
        self.assertEqual(pod, {"labels": labels, "annotations": annotations})

    def test_values_can_put_the_operator_into_a_mesh(self) -> None:
        labels, annotations = {"sidecar.istio.io/inject": "true"}, {"linkerd.io/inject": "enabled"}
        objects = install(podLabels=labels, podAnnotations=annotations)
        pod = deployment(objects)["template"]["metadata"]
        self.assertLessEqual(labels.items(), pod["labels"].items())
        self.assertEqual(pod["annotations"], annotations)

    def test_the_digest_pins_the_operator_and_the_members(self) -> None:
        digest = "sha256:" + "a" * 64
        for tag, image in [("", f"op@{digest}"), ("1.0", f"op:1.0@{digest}")]:
            found = container(install(image={"repository": "op", "tag": tag, "digest": digest}))
            self.assertEqual(found["image"], image)
            self.assertIn({"name": "MEMBER_IMAGE", "value": image}, found["env"])

    def test_lease_timings_and_environment_are_passed_only_when_set(self) -> None:
        plain = container(install())
        timings = {"leaseDuration": "1m", "renewDeadline": "40s", "retryPeriod": "500ms"}
        env, sources = [{"name": "TZ", "value": "UTC"}], [{"secretRef": {"name": "proxy"}}]
        found = container(install(leaderElection=timings, extraEnv=env, extraEnvFrom=sources))
        flags = ["--lease-duration=1m", "--lease-renew-deadline=40s", "--lease-retry-period=500ms"]
        self.assertCountEqual(found["args"], plain["args"] + flags)
        self.assertEqual((found["env"], found["envFrom"]), (plain["env"] + env, sources))
        self.assertNotIn("envFrom", plain)

    def test_pull_secrets_for_members_are_passed_to_the_operator(self) -> None:
        plain = container(install())
        found = container(install(memberImagePullSecrets=[{"name": "a"}, {"name": "b"}]))
        flags = ["--member-image-pull-secret=a", "--member-image-pull-secret=b"]
        self.assertCountEqual(found["args"], plain["args"] + flags)

    def test_view_reads_and_edit_writes_all_but_the_status(self) -> None:
        objects = install()
        view, edit = aggregated(objects, "view"), aggregated(objects, "edit")
        self.assertEqual({verb for _, verb in view}, {"get", "list", "watch"})
        self.assertLessEqual({("etcdclusters", "list"), ("etcdbackups", "list")}, view)
        self.assertLess(view, edit)
        written = {resource for resource, verb in edit - view if verb == "patch"}
        kinds = {"etcdclusters", "etcdbackups", "etcdusers"}
        self.assertEqual(written, kinds | {"etcdclusters/scale"})
        self.assertEqual(aggregated(objects, "admin"), edit)
        self.assertEqual(aggregated(install(rbac={"aggregateClusterRoles": False}), "admin"), set())

    def test_the_monitor_for_all_members_can_be_left_out(self) -> None:
        objects = install(monitoring={"podMonitors": {"enabled": True, "members": False}})
        self.assertEqual(names(of_kind("PodMonitor", objects)), {"PodMonitor/app-etcd-operator"})

    def test_invalid_values_are_refused(self) -> None:
        cases: list[tuple[str, Any]] = [
            ("digest", {"image": {"repository": "op", "digest": "abc"}}),
            ("leaseDuration", {"leaderElection": {"leaseDuration": "15"}}),
            ("fullnameOverride", {"fullnameOverride": "Operator"}),
            ("sets POD_NAME itself", {"extraEnv": [{"name": "POD_NAME", "value": "x"}]}),
            ("commonLabel", {"commonLabel": {}}),
        ]
        for message, values in cases:
            with self.assertRaisesRegex(CommandFailed, message):
                install(**values)
