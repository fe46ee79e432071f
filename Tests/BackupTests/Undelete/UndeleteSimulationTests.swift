import BackupJobs
import Controller
import SeededRandom
import Testing

/// Random accidents, repairs and upgrades, with `undelete` of random objects in between.
@Suite struct UndeleteSimulationTests {
    @Test func `undelete never erases a disk, or writes what cannot be read or will not stay`()
        async throws
    {
        var (written, refused) = (0, 0)
        for seed in 0..<300 as Range<UInt64> {
            var run = Run(seed: seed, allowed: [])
            try await run.run()
            #expect(run.violations.isEmpty, "seed \(seed): \(run.violations)")
            (written, refused) = (written + run.written, refused + run.refused)
        }
        #expect(written > 100 && refused > 20, "\(written) written, \(refused) refused")
    }

    @Test(arguments: UndeletePlan.Risk.allCases)
    func `the simulation finds the harm that each refusal prevents`(risk: UndeletePlan.Risk)
        async throws
    {
        for seed in 0..<300 as Range<UInt64> {
            var run = Run(seed: seed, allowed: [risk])
            try await run.run()
            if run.violations.contains(where: { $0.risk == risk }) { return }
        }
        Issue.record("no seed was harmed by --allow \(risk)")
    }
}

private struct Run {
    private static let shop = "namespaces/shop"
    private static let crd = "apiextensions.k8s.io/customresourcedefinitions/databases.example.com"
    private static let database = "example.com/databases/shop/pg"
    private static let claim = "persistentvolumeclaims/shop/pg"
    private static let volume = "persistentvolumes/pg"
    private static let secret = "secrets/shop/password"
    private static let paths = [shop, crd, database, claim, volume, secret]

    private let cluster = SimulatedKubernetes()
    private let allowed: Set<UndeletePlan.Risk>
    private var random: Generator
    private var version = 1
    private(set) var violations: [(risk: UndeletePlan.Risk?, what: String)] = []
    private(set) var written = 0
    private(set) var refused = 0

    init(seed: UInt64, allowed: Set<UndeletePlan.Risk>) {
        (random, self.allowed) = (Generator(seed: seed), allowed)
    }

    mutating func run() async throws {
        cluster.encryption["secrets"] = "aescbc:v1:first"
        cluster.create("secrets/kube-system/token")
        install()
        for _ in 0..<12 {
            cluster.wait(random.pick([0, 1, 30, 90, 5000]))
            switch random.below(10) {
            case 0: install()
            case 1: rotateKey()
            case 2: cluster.update(Self.volume) { $0.reclaimPolicy = "Retain" }
            case 3: if cluster[Self.volume] != nil { cluster.remove(Self.volume) }
            case 4, 5, 6:
                for _ in 0...random.below(3) { cluster.delete(random.pick(Self.paths)) }
                cluster.settle(held: random.chance(0.2) ? [Self.claim] : [])
            default: try await undelete()
            }
        }
    }

    /// Creates what is missing, as a GitOps tool does. A new CRD has a new version.
    private mutating func install() {
        if cluster[Self.crd] == nil { version += 1 }
        let (name, isOwned) = ("v\(version)", random.chance(0.5))
        for path in Self.paths where cluster[path] == nil {
            let owner: String? =
                isOwned && [Self.claim, Self.secret].contains(path) ? Self.database : nil
            let claim = path == Self.volume ? cluster.reference(Self.claim) : nil
            let stored = cluster[Self.crd]?.version ?? name
            cluster.create(path, owner: owner) {
                ($0.version, $0.claim, $0.reclaimPolicy) = (
                    stored, claim, claim == nil ? "" : "Delete"
                )
            }
        }
        cluster.settle()
    }

    private func rotateKey() {
        cluster.encryption["secrets"] = "aescbc:v1:key\(cluster.revision)"
        for object in cluster.objects where object.encryption != nil { cluster.update(object.path) }
    }

    /// One or two commands run while the controllers are stopped.
    private mutating func undelete() async throws {
        var paths: Set<String> = []
        for _ in 0...random.below(2) {
            let point: Int? = random.chance(0.3) ? random.within(1...cluster.revision) : nil
            let before = cluster.objects
            do {
                let plan = try await cluster.undelete(
                    random.pick(Self.paths),
                    to: point,
                    allowing: allowed
                )
                if plan.refusals.isEmpty { paths.formUnion(plan.paths) } else { refused += 1 }
            } catch let error as OperatorError where error.code == .notFound {
                continue
            }
            for object in before where !object.isTerminating && cluster[object.path] != object {
                violations.append((nil, "\(object.path) was overwritten"))
            }
        }
        written += paths.count
        for object in cluster.objects where paths.contains(object.path) { check(object) }
        let erased = cluster.erased.count
        cluster.settle()
        if paths.contains(Self.volume), cluster.erased.count > erased {
            violations.append((.volume, "the disk was erased"))
        }
    }

    private mutating func check(_ object: KubernetesObject) {
        if object.isTerminating {
            violations.append((.terminating, "\(object.path) is terminating"))
        }
        let lacksKey = object.encryption != cluster.encryption[object.key.resource]
        let lacksVersion =
            object.path == Self.database
            && cluster[Self.crd]?.version ?? object.version != object.version
        if lacksKey || lacksVersion {
            violations.append((.unreadable, "\(object.path) is unreadable"))
        }
    }
}
