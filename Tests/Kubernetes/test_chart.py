# SPDX-License-Identifier: Apache-2.0
"""The chart renders valid values, and refuses wrong ones with the reason."""

import re

import pytest
import yaml

from chart import (BINARY, CHART, INSECURE, ISSUER, LOAD_BALANCER, NODE_PORT, ROOT, TLS, Refused,
                   helm, output, pod_template, render)

ALERTS = (ROOT / "Deploy/prometheus/alerts.yaml").read_text()
OPTIONS = {"networkPolicy.enabled": True, "monitoring.podMonitor": True,
           "monitoring.alerts": ALERTS, "monitoring.labels": {"team": "logs"}}
BUCKET = {"remote.bucket": "logs", "remote.existingSecret": "keys"}
ROLE = {"remote.bucket": "logs", "remote.credentials": "web-identity",
        "serviceAccount.annotations": {"eks.amazonaws.com/role-arn": "arn:role"}}


def variables(values):
    (container,) = pod_template(values)["spec"]["containers"]
    return {one["name"].removeprefix("CORDWOOD_"): one.get("value") for one in container["env"]}


@pytest.mark.parametrize("values", [INSECURE, TLS | NODE_PORT, ISSUER | LOAD_BALANCER | OPTIONS])
def test_the_chart_passes_lint(values):
    helm("lint", "--strict", CHART, values=values)


def test_the_default_images_have_the_version_of_the_server():
    image = "cordwood:" + re.search(r"\d+\.\d+\.\d+", output(BINARY, "--version"))[0]
    assert pod_template(INSECURE)["spec"]["containers"][0]["image"] == image
    assert f"image: {image}\n" in (ROOT / "Deploy/compose.yaml").read_text()


@pytest.mark.parametrize("values, reason", [
    (TLS | {"replica": 5}, "'replica' not allowed"),
    (TLS | {"tls.secret": "x"}, "/tls.*'secret' not allowed"),
    (TLS | {"replicas": "three"}, "/replicas.*want integer"),
    (TLS | {"founders": 0}, "/founders.*minimum"),
    (TLS | {"storage.size": "10GB"}, "/storage/size.*10GB"),
    (TLS | {"resources.limits.memory": "512m"}, "/resources/limits/memory.*512m"),
    (TLS | {"external.type": "Ingress"}, "/external/type.*'LoadBalancer', 'NodePort'"),
    (TLS | {"external.authentication": "none"}, "'certificate', 'password'"),
    (TLS | {"external.nodePorts.firstPod": 30101}, "firstPod.*multipleOf"),
    (TLS | {"settings.LOG_LEVEL": "debug"}, "LOG_LEVEL"),
    ({"insecure": "false"}, "/insecure.*want boolean"),
    ({}, "exactly one of"),
    (TLS | INSECURE, "exactly one of"),
    (TLS | ISSUER, "exactly one of"),
    ({"tls.existingSecret": "x"}, "needs gossip.existingSecret"),
    (TLS | {"tls.dnsNames": ["x"]}, "need tls.issuerRef.name"),
    (INSECURE | {"tls.trustBundle.configMap": "x"}, "no effect"),
    (INSECURE | {"serviceAccountTokens.enabled": True}, "serviceAccountTokens requires TLS"),
    (TLS | {"replicas": 2}, "at least founders"),
    (TLS | {"replicas": 5, "drainedTo": 3}, "must equal replicas"),
    (TLS | {"fullnameOverride": "x" * 51}, "at most 50"),
    (TLS | {"podLabels": {"app.kubernetes.io/name": "x"}}, "podLabels must not"),
    (TLS | {"settings.node.id": "x"}, "must not contain node.id"),
    (TLS | {"monitoring.alerts": "alerts.yaml"}, "--set-file"),
    (INSECURE | LOAD_BALANCER, "external requires TLS"),
    (TLS | LOAD_BALANCER | {"settings": {"auth.required": False}}, "not contain auth.required"),
    (TLS | {"external.enabled": True}, "needs external.domain"),
    (TLS | NODE_PORT | {"replicas": 11}, "at most 10 replicas"),
    (TLS | NODE_PORT | {"external.sourceRanges": ["192.0.2.0/24"]}, "no effect"),
    (TLS | NODE_PORT | {"external.nodePorts.firstPod": 30090}, "overlap"),
    (TLS | {"settings": {"log.level": "info", "log": {"level": "debug"}}}, "log.level twice"),
    (TLS | NODE_PORT | {"settings.tls.grpc.client_auth": "optional"}, "sets it to required"),
    (TLS | {"remote.region": "eu-west-1"}, "no effect without remote.bucket"),
    (TLS | {"remote.bucket": "logs"}, "needs remote.existingSecret"),
    (TLS | BUCKET | ROLE, "remote.existingSecret has no effect"),
    (TLS | BUCKET | {"remote.endpoint": "http://store"}, "must use https"),
    (TLS | BUCKET | {"remote.encryption": "kms"}, "/remote/encryption.*'aws:kms'"),
    (TLS | BUCKET | {"remote.encryptionKey": "alias/logs"}, "needs remote.encryption=aws:kms"),
    (TLS | {"remote.encryption": "AES256"}, "no effect without remote.bucket"),
    (TLS | {"extraEnv": [{"name": "CORDWOOD_DATA_DIR", "value": "/"}]}, "use settings"),
    (TLS | ROLE | {"serviceAccount.annotations": None}, "needs serviceAccount"),
    (TLS | ROLE | {"serviceAccount.existingName": "own"}, "only one of"),
    (ISSUER | NODE_PORT, "tls.ipAddresses")])
def test_wrong_values_are_refused(values, reason):
    with pytest.raises(Refused, match=reason):
        render(values)


@pytest.mark.parametrize("values", [TLS | NODE_PORT, ISSUER | LOAD_BALANCER])
def test_scaling_changes_only_the_count_and_the_services(values):
    before, after = render(values), render(values | {"replicas": 4})
    del after["Service", "cordwood-3-external"]
    before["StatefulSet", "cordwood"]["spec"]["replicas"] = 4
    assert before == after


def test_settings_may_be_nested_or_dotted_and_override_defaults():
    assert variables(TLS | {"settings": {
        "log": {"level": "debug"}, "topics.default.retention.ms": 604800000,
        "metrics": {"public": False}, "auth.admins": ["password:a", "password:b"]},
    }).items() >= {"LOG_LEVEL": "debug", "TOPICS_DEFAULT_RETENTION_MS": "604800000",
                   "METRICS_PUBLIC": "false", "AUTH_ADMINS": "password:a,password:b"}.items()


@pytest.mark.parametrize("memory, limit", [
    ("1.5Gi", "1536MiB"), ("0.5Gi", "512MiB"), ("4G", "3814MiB"), ("1Ti", "1048576MiB"),
    (2147483648, "2048MiB"), ("2147483648", "2048MiB"), ("2097152Ki", "2048MiB"),
    ("2e9", "1907MiB")])
def test_the_servers_are_told_their_memory_limit(memory, limit):
    assert variables(TLS | {"resources.limits.memory": memory})["MEMORY_LIMIT"] == limit


@pytest.mark.parametrize("replicas, evictions", [(1, 1), (2, 0), (3, 1)])
def test_no_pod_of_two_is_evicted(replicas, evictions):
    budget = render(TLS | {"replicas": replicas, "founders": 1})["PodDisruptionBudget", "cordwood"]
    assert budget["spec"]["maxUnavailable"] == evictions


def test_pods_outlive_their_endpoints_and_outside_services_get_the_traffic_policy():
    resources = render(TLS | LOAD_BALANCER | {"external.trafficPolicy": "Local"})
    assert [resource["spec"]["externalTrafficPolicy"] for (_, name), resource in resources.items()
            if name.endswith("-external")] == ["Local"] * 4
    [container] = resources["StatefulSet", "cordwood"]["spec"]["template"]["spec"]["containers"]
    assert container["lifecycle"] == {"preStop": {"sleep": {"seconds": 5}}}


def test_a_token_is_mounted_only_for_service_accounts():
    enabled = TLS | OPTIONS | {"serviceAccountTokens.enabled": True}
    assert "serviceAccountToken'" not in str(pod_template(TLS))
    assert "serviceAccountToken'" in str(pod_template(enabled))
    assert all("9093" in str(render(enabled)[kind, "cordwood"])
               for kind in ("Service", "NetworkPolicy"))
    outside = variables(enabled | LOAD_BALANCER | {"external.authentication": "token"})
    assert outside.items() >= {"AUTH_REQUIRED": "true", "TLS_GRPC_CLIENT_AUTH": "optional",
                               "LISTEN_KAFKA_NAMED_EXTERNAL_SASL_MECHANISMS": "OAUTHBEARER"}.items()


def test_the_keys_of_a_bucket_are_mounted_from_a_secret():
    values = INSECURE | BUCKET | {"remote.endpoint": "http://store:9000", "remote.key": "aws"}
    spec = pod_template(values)["spec"]
    assert spec["volumes"] == [{"name": "remote", "projected": {"defaultMode": 0o440, "sources": [
        {"secret": {"name": "keys", "items": [{"key": "aws", "path": "credentials"}]}}]}}]
    folder = spec["containers"][0]["volumeMounts"][-1]["mountPath"]
    assert {key: value for key, value in variables(values).items() if "REMOTE" in key} == {
        "REMOTE_BUCKET": "logs", "REMOTE_ENDPOINT": "http://store:9000",
        "REMOTE_CREDENTIALS": "file", "REMOTE_CREDENTIALS_FILE": f"{folder}/credentials"}
    assert "serviceAccountName" not in spec


def test_a_bucket_may_have_a_kms_key_and_a_proxy():
    assert variables(TLS | BUCKET | {
        "remote.encryption": "aws:kms", "remote.encryptionKey": "alias/logs",
        "extraEnv": [{"name": "HTTPS_PROXY", "value": "http://proxy:3128"}],
    }).items() >= {"REMOTE_ENCRYPTION": "aws:kms", "REMOTE_ENCRYPTION_KEY": "alias/logs",
                   "HTTPS_PROXY": "http://proxy:3128"}.items()


def test_a_web_identity_comes_from_a_service_account():
    account = render(TLS | ROLE)["ServiceAccount", "cordwood"]
    assert account["metadata"]["annotations"] == ROLE["serviceAccount.annotations"]
    assert pod_template(TLS | ROLE)["spec"]["serviceAccountName"] == "cordwood"
    assert variables(TLS | ROLE)["REMOTE_CREDENTIALS"] == "web-identity"
    existing = TLS | ROLE | {"serviceAccount.annotations": {}, "serviceAccount.existingName": "own"}
    assert ("ServiceAccount", "cordwood") not in render(existing)
    assert pod_template(existing)["spec"]["serviceAccountName"] == "own"


def test_passwords_inside_do_not_open_the_outside_ports_to_them():
    assert variables(TLS | LOAD_BALANCER | {"settings": {
        "kafka.sasl.mechanisms": "PLAIN", "tls.client_auth": "optional", "auth.required": True},
    }).items() >= {"TLS_GRPC_CLIENT_AUTH": "required",
                   "LISTEN_KAFKA_NAMED_EXTERNAL_TLS_CLIENT_AUTH": "required"}.items()


def test_a_collection_without_entries_is_empty():
    values = ISSUER | LOAD_BALANCER | OPTIONS
    assert render(values) == render(values | dict.fromkeys([
        "settings", "tolerations", "podAnnotations", "podLabels", "nodeSelector", "extraVolumes",
        "external.annotations", "monitoring.endpoint", "image.pullSecrets", "tls.dnsNames"]))


def test_unquoted_words_and_numbers_keep_their_meaning(tmp_path):
    path = tmp_path / "values.yaml"
    path.write_text("insecure: true\nimage: {tag: 20260131}\nsettings: {tls.kafka.mode: off}\n")
    text = helm("template", "cordwood", CHART, "-f", path)
    assert '"cordwood:20260131"' in text
    assert re.search(r'TLS_KAFKA_MODE\s+value: "off"', text)


def test_two_releases_share_no_resource():
    values = ISSUER | LOAD_BALANCER | OPTIONS
    assert not render(values, "one").keys() & render(values, "two").keys()


def test_values_for_pods_reach_the_template():
    placement = {"nodeSelector": {"disk": "ssd"}, "tolerations": [{"operator": "Exists"}],
                 "priorityClassName": "high"}
    volume, mount = {"name": "x", "emptyDir": {}}, {"name": "x", "mountPath": "/x"}
    template = pod_template(INSECURE | placement | {
        "onePodPerNode": False, "extraVolumes": [volume], "extraVolumeMounts": [mount],
        "image.pullSecrets": ["a", {"name": "b"}], "podLabels.a": "b", "podAnnotations.c": "d"})
    spec, metadata = template["spec"], template["metadata"]
    assert spec.items() >= placement.items()
    assert "affinity" in pod_template(INSECURE)["spec"].keys() - spec.keys()
    assert (spec["volumes"], spec["containers"][0]["volumeMounts"][-1]) == ([volume], mount)
    assert spec["imagePullSecrets"] == [{"name": "a"}, {"name": "b"}]
    assert (metadata["labels"]["a"], metadata["annotations"]) == ("b", {"c": "d"})


def test_an_empty_list_of_peers_opens_no_port():
    values = TLS | OPTIONS | {"networkPolicy.clients": [], "networkPolicy.admin": []}
    spec = render(values)["NetworkPolicy", "cordwood"]["spec"]
    assert [rule["from"] for rule in spec["ingress"]] == [[{"podSelector": spec["podSelector"]}]]


def test_prometheus_gets_the_alerts_and_a_name_from_the_certificate():
    extra = {"interval": "5s", "relabelings": [{"targetLabel": "site", "replacement": "a"}]}
    resources = render(ISSUER | OPTIONS | {"monitoring.endpoint": extra})
    assert resources["PrometheusRule", "cordwood"]["spec"] == yaml.safe_load(ALERTS)
    monitor, certificate = resources["PodMonitor", "cordwood"], resources["Certificate", "cordwood"]
    (endpoint,) = monitor["spec"]["podMetricsEndpoints"]
    assert {rule.get("targetLabel") for rule in endpoint["relabelings"]} >= {"job", "site"}
    assert endpoint["tlsConfig"]["serverName"] in certificate["spec"]["dnsNames"]
    assert (endpoint["interval"], monitor["metadata"]["labels"]["team"]) == ("5s", "logs")
