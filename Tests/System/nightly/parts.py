"""The parts of the nightly run: their commands, the files that they depend on, and time limits."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Step:
    """A bash script that runs at the top of the repository."""

    name: str
    script: str
    # In minutes. It only has to catch a hang.
    limit: float


SETUP = Step("setup", ".ci/setup clients", 20)
# Setup keeps the release that it first unpacked.
ETCD = Step("current-etcd", ".ci/upstream-etcd .build/etcd-current", 10)
TEST = (
    "ALL_TESTS=1 swift test -c release --disable-testable-imports --disable-xctest --no-parallel "
    '-debug-info-format "${DEBUG_INFO:-none}"'
)
# Builds the programs and tests, and runs nothing.
BUILD = Step("build", f"{TEST} --skip . 2>&1 | sed -u '/No matching test cases/d'", 120)


@dataclass(frozen=True)
class Part(Step):
    """The script gets FIRST_SEED, which is fresh, MINUTES, and SEEDS_PER_WORLD if that is given."""

    # Files and directories, separated by spaces. `!` excludes one, and the longest match counts.
    inputs: str
    # Each of these runs once, before the first part that needs it.
    needs: tuple[Step, ...] = (SETUP, BUILD)
    # Whether it uses .ci/kube-lab, Tests/System/vm-lab or buildah.
    lab: bool = False
    # The options that set its length, by precedence. They extend the limit.
    budgets: tuple[str, ...] = ()


WITH_ETCD = (SETUP, ETCD, BUILD)

SWIFT = "Package.swift .ci/setup Sources/C Sources/Libraries"
MEMBER = f"{SWIFT} Sources/Store Sources/Programs/etcd-member"
PROGRAMS = (
    f"{SWIFT} .ci/build Sources !Sources/Documentation !Sources/Simulation !Sources/Programs/simulate"
)
SIMULATOR = f"{SWIFT} Sources/Store Sources/Simulation Sources/Programs/simulate"
OPERATOR_SIMULATOR = f"{SIMULATOR} Sources/Control Sources/Backups Sources/Host Sources/Local"
TEST_KIT = "Tests/TestKit Sources/Simulation/SeededRandom Manifests/samples Manifests/crds"
MOCKS = "Tests/BackupTests/Testdata/stores"
BENCHMARKING = "Tests/Benchmarks/benchmarking"
END_TO_END = f"{PROGRAMS} {TEST_KIT} {MOCKS} Tests/EndToEndTests"
CHARTS = (
    "Charts Manifests/crds Manifests/kubernetes Manifests/monitoring "
    ".ci/packaging/generate-manifests .ci/version"
)
IMAGE = ".ci/image .ci/packaging/components .ci/packaging/copy-executable.c Manifests/debian"
PACKAGE = (
    f"{PROGRAMS} {IMAGE} .ci/package .ci/packaging/generate-man .ci/version LICENSE "
    ".ci/packaging/build-curl .ci/packaging/link-static .ci/packaging/no-modules.c "
    ".ci/packaging/debian-archive Manifests/monitoring Manifests/samples Manifests/systemd"
)
WAITING = "Tests/System/waiting.sh"
HOSTS = f"{PACKAGE} {WAITING} Tests/System/vm-lab Tests/System/record-writes"
LAB = (
    f"{PROGRAMS} {CHARTS} {IMAGE} .ci/kubernetes .ci/kube-lab .ci/kube-lab-policies "
    ".ci/kube-lab-services"
)
SCENARIOS = f"{LAB} {TEST_KIT} {MOCKS} Tests/KubernetesTests"
# A page is no input if .ci/run makes the same checks of it.
MANUAL = "Sources/Documentation"

# Compares `validate` with an API server's judgment. The few specs that differ have odd values.
CRD = """
/usr/bin/python3 -m venv .build/crd-venv
.build/crd-venv/bin/pip install --quiet --disable-pip-version-check cel-expr-python==0.1.4 \\
    openapi-schema-validator==0.9.0 PyYAML==6.0.5
.build/crd-venv/bin/python Tests/ClusterAPITests/Testdata/crd/check.py . 10000 "$FIRST_SEED"
"""

# Checks the mocks of Azure Blob Storage and Google Cloud Storage with the providers' SDKs.
STORE_MOCKS = f"""
/usr/bin/python3 -m venv .build/store-mocks-venv
.build/store-mocks-venv/bin/pip install --quiet --disable-pip-version-check \\
    azure-identity==1.27.1 azure-storage-blob==12.31.1 cryptography==51.0.1 google-auth==2.63.7 \\
    google-cloud-storage==3.18.2
.build/store-mocks-venv/bin/python -B {MOCKS}/check_mocks.py
"""

# The packages have their own build of libcurl. Tests run the programs that are beside their binary.
STATIC_STORES = """
.ci/packaging/link-static .build/release .build/static etcd-member etcd-operator
cp .build/release/etcd-operatorPackageTests.xctest .build/static
REQUIRE_ETCD=1 .build/static/etcd-operatorPackageTests.xctest --testing-library swift-testing \\
    --filter 'EndToEndTests/BackupStoreTests' 2>&1 | tee .build/static/tests.log
grep -q 'Test .*each cloud store.* passed' .build/static/tests.log
"""

# Some fuzz tests are in suites with other names. Each round runs all of them with one new seed.
FUZZ = f"""
suites=$(grep -rlF --include='*.swift' Fuzz.run Tests | xargs basename -s .swift | paste -sd '|')
for ((seed = FIRST_SEED; SECONDS < MINUTES * 60; seed++)); do
    echo "== SEED=$seed FUZZ_SECONDS=10"
    SEED=$seed FUZZ_SECONDS=10 {TEST} --skip-build --filter "FuzzTests|$suites"
done
"""
FUZZED = "Backup GRPC Keyspace Member Operator Raft Server Storage YAML"


def targets(names: str) -> str:
    return " ".join(f"Tests/{name}Tests" for name in names.split())


def simulation(world: str, inputs: str) -> Part:
    script = f"""
length=(--minutes "$MINUTES")
if [[ $SEEDS_PER_WORLD ]]; then length=(--seeds "$SEEDS_PER_WORLD"); fi
PYTHONPATH=Tests/Benchmarks:Tests/System python3 -B -m nightly.violations {world} \\
    --first "$FIRST_SEED" "${{length[@]}}" --jobs "$(nproc)"
"""
    inputs += " Tests/System/nightly/violations.py"
    return Part(f"simulate-{world}", script, 60, inputs, budgets=("seeds", "minutes"))


def system(
    name: str, limit: int, inputs: str, needs: tuple[Step, ...] = (SETUP, BUILD), lab: bool = False
) -> Part:
    script = f"Tests/System/test-{name}"
    return Part(name, script, limit, f"{script} {inputs}", needs, lab)


def platforms(name: str, limit: int, names: str) -> Part:
    script = "Tests/System/test-platforms"
    inputs = f"{PACKAGE} {WAITING} {script} Tests/System/platforms"
    return Part(name, f"{script} {names}", limit, inputs)


PARTS = (
    Part("crd", CRD, 60, f"{PROGRAMS} {TEST_KIT} Tests/ClusterAPITests/Testdata/crd"),
    Part("store-mocks", STORE_MOCKS, 30, MOCKS, (SETUP,)),
    simulation("operators", OPERATOR_SIMULATOR),
    simulation("kubernetes", f"{OPERATOR_SIMULATOR} Sources/Kubernetes"),
    simulation("sites", OPERATOR_SIMULATOR),
    simulation("members", SIMULATOR),
    Part(
        "fuzz", FUZZ, 60,
        f"{PROGRAMS} {TEST_KIT} Sources/Simulation Tests/RaftProto {targets(FUZZED)}",
        budgets=("minutes",),
    ),
    system(
        "sanitizer", 180,
        f"{PROGRAMS} {TEST_KIT} Sources/Simulation Tests/RaftProto "
        f"{targets(f'{FUZZED} Conformance')}",
        (SETUP, ETCD),
    ),
    Part(
        "backup-memory", "Tests/Benchmarks/measure backups --only folder --runs 1 --memory 64", 60,
        f"{PROGRAMS} {BENCHMARKING} Tests/Benchmarks/measure", WITH_ETCD,
    ),
    Part(
        "histories", f"HISTORY_STEPS=6 {TEST} --skip-build --filter EveryHistoryTests", 120,
        f"{PROGRAMS} {TEST_KIT} Sources/Simulation/HistorySimulator Tests/OperatorTests/Latest",
    ),
    Part(
        "durability", f"DURABILITY_ROUNDS=200 {TEST} --skip-build --filter DurabilityTests", 120,
        END_TO_END,
    ),
    system("power-loss", 120, f"{MEMBER} {BENCHMARKING} Tests/System/power_loss"),
    Part(
        "end-to-end",
        "NIGHTLY=1 EVERY_ENGINE=1 PAST_REVISIONS=100 REQUIRE_ETCD=1 .ci/scenarios ^EndToEndTests",
        200, f"{END_TO_END} .ci/scenarios Manifests/systemd Manifests/kubernetes/samples", WITH_ETCD,
    ),
    system("mistakes", 60, f"{PROGRAMS} {BENCHMARKING} Tests/System/mistakes", WITH_ETCD),
    system("stores", 60, f"{PROGRAMS} {BENCHMARKING} Tests/System/real_stores"),
    system(
        "ageing", 60,
        f"{PROGRAMS} {BENCHMARKING} Tests/System/ageing Tests/System/mistakes/cluster.py",
    ),
    system("clients", 30, f"{MEMBER} {BENCHMARKING} Tests/System/clients", WITH_ETCD),
    # Only debug builds check exclusive access at run time.
    Part(
        "debug", 'for target in GRPC Server Conformance; do REQUIRE_ETCD=1 .ci/dev "$target"; done',
        180,
        f"{MEMBER} {TEST_KIT} .ci/dev Sources/Control Sources/Simulation "
        f"{targets('GRPC Server Conformance')}",
        (SETUP, ETCD),
    ),
    system(
        "monitoring", 60,
        f"{PROGRAMS} {CHARTS} {BENCHMARKING} Tests/System/monitoring "
        f"{MANUAL}/Monitoring.md {MANUAL}/Troubleshooting.md",
    ),
    system(
        "readme", 60,
        f"{PROGRAMS} {TEST_KIT} README.md .ci/test Tests/SerialRunner "
        f"{targets('Backup Conformance Guide Kubernetes Planning Raft Tidy')}",
        (SETUP,),
    ),
    system("status-page", 30, f"{PROGRAMS} {BENCHMARKING}"),
    system("terraform", 30, "Manifests/terraform", (SETUP,)),
    system(
        "release", 120,
        f"{PACKAGE} {CHARTS} .ci/release .ci/packaging .github !.github/CONTRIBUTING.md "
        f"Manifests/Dockerfile Tests/System/release-stubs Tests/System/test-kind "
        f"{WAITING} {MANUAL}/Verify.md",
    ),
    Part(
        "soak", 'Tests/Soak/soak --minutes 45 --seed "$FIRST_SEED"', 90,
        f"{PROGRAMS} {BENCHMARKING} {MOCKS} Tests/Soak",
    ),
    system(
        "applications", 180,
        f"{PROGRAMS} {BENCHMARKING} Tests/Soak Tests/System/applications "
        f"Tests/System/application-tools {MANUAL}/Recipes.md",
        WITH_ETCD,
    ),
    Part(
        "tutorial", ".ci/kubernetes tutorial", 60,
        f"{LAB} Tests/System/follow-tutorial {MANUAL}/Tutorial.md README.md", lab=True,
    ),
    Part("kubernetes", ".ci/kubernetes all", 300, f"{SCENARIOS} {MANUAL}/Kubernetes.md", lab=True),
    Part("ipv6", "KUBE_LAB_FAMILY=IPv6 .ci/kubernetes core", 30, SCENARIOS, lab=True),
    Part(
        "oldest-kubernetes",
        "KUBE_LAB_KUBERNETES=1.29.4 KUBE_LAB_TOOLS=~/.cache/kube-lab-1.29 .ci/kubernetes core",
        30, SCENARIOS, lab=True,
    ),
    Part(
        "walk", "WALK_SEED=$FIRST_SEED .ci/kubernetes walk", 90,
        f"{LAB} {BENCHMARKING} Tests/System/test-walk Tests/System/walk", lab=True,
    ),
    Part(
        "migration", ".ci/kubernetes migration", 180, f"{SCENARIOS} {MANUAL}/Migrate.md", WITH_ETCD,
        lab=True,
    ),
    Part(
        "upgrade", "Tests/System/test-upgrade\n.ci/kubernetes upgrade", 180,
        f"{SCENARIOS} Tests/System/test-upgrade Tests/System/previous-release "
        f"{WAITING} {BENCHMARKING} Tests/System/test-ageing Tests/System/ageing",
        lab=True,
    ),
    Part(
        "teams", ".ci/kubernetes teams", 90,
        f"{LAB} {BENCHMARKING} Tests/System/test-teams Tests/System/runbooks "
        f"Tests/System/previous-release {MANUAL}/Sharing.md",
        lab=True,
    ),
    Part(
        "image",
        ".ci/packaging/build-image --local-base etcd-operator:e2e .build/image.tar\n"
        "IMAGE_ARCHIVE=.build/image.tar .ci/kubernetes core",
        180,
        f"{SCENARIOS} .ci/packaging/build-image .dockerignore LICENSE Manifests/Dockerfile",
        lab=True,
    ),
    system("package", 180, f"{HOSTS} Tests/System/previous-release {MANUAL}/Install.md", lab=True),
    system("service", 60, f"{HOSTS} {MANUAL}/Install.md", lab=True),
    Part(
        "runbooks", "Tests/System/test-runbooks\n.ci/kubernetes runbooks", 90,
        f"{HOSTS} {LAB} Tests/System/test-runbooks Tests/System/runbooks Tests/System/walk "
        f"{BENCHMARKING} {MANUAL}/OneMachine.md {MANUAL}/Troubleshooting.md "
        f"{MANUAL}/ManualRecovery.md",
        lab=True,
    ),
    Part("static-stores", STATIC_STORES, 30, f"{PACKAGE} {END_TO_END}"),
    system("static-openssl", 30, f"{PACKAGE} {WAITING}"),
    platforms("distributions", 60, "debian-11 debian-13 glibc-2.34 image"),
    platforms("old-headers", 60, "old-headers"),
    platforms("cgroup-v2", 60, "cgroup-v2"),
    platforms("arm64", 180, "arm64"),
    system("ansible", 120, f"{HOSTS} Manifests/ansible", lab=True),
    system("vagrant", 120, f"{HOSTS} Manifests/vagrant", lab=True),
    Part(
        "external", "Tests/System/test-external && Tests/System/test-defragmentation", 75,
        f"{PROGRAMS} .ci/kube-lab Manifests/samples Manifests/systemd {MANUAL}/External.md "
        f"{WAITING} Tests/System/test-external Tests/System/test-defragmentation",
        WITH_ETCD, lab=True,
    ),
)

# What every release needs, in three hours on two cores: fresh seeds, durability, each runtime's
# scenarios, the upgrade, and what users install and follow first.
RELEASE = (
    "simulate-operators", "simulate-kubernetes", "simulate-sites", "simulate-members", "power-loss",
    "end-to-end", "release", "tutorial", "kubernetes", "upgrade", "package", "service",
)
