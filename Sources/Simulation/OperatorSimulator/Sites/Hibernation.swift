import ClusterAPI
import ClusterModel
import SeededRandom
import SimulationKit

/// A user scales the primary to 0, and then promotes its standby or scales it up again.
final class Hibernation {
    fileprivate enum Phase {
        /// An undisturbed switchover first waits for earlier faults to heal.
        case settling(until: Int)
        case stopping
        case stopped(until: Int)
        case promoting(reappliesSource: Bool)
        /// The replaced source's spec has its replicas back.
        case reapplied(at: Int)
    }

    fileprivate let site: Site
    fileprivate let standby: Site?
    fileprivate var phase: Phase
    fileprivate var generator: Generator
    /// Whether fault injection is suspended until the promoted cluster runs.
    fileprivate(set) var isUndisturbed: Bool
    /// The members stop under `--stop-on-exit`, and the next operator finds `replicas: 0`.
    fileprivate let startsWithExit: Bool

    fileprivate init(of site: Site, promoting standby: Site?, _ generator: inout Generator) {
        self.site = site
        self.standby = standby
        startsWithExit = site.stage.now.isMultiple(of: 3)
        phase = .settling(until: site.stage.now + 60_000_000)
        // Without a delta log, nothing saves the writes after the last full backup.
        isUndisturbed = generator.chance(0.5) && standby != nil && site.spec.isContinuous
        self.generator = site.stage.seed.generator(for: 10_000 + UInt64(site.stage.now))
    }
}

extension SiteWorld {
    func planStop(_ fault: Fault, _ generator: inout Generator) -> Bool {
        let standby = fault == .switchover ? promotable : nil
        guard fault == .hibernation || standby != nil, primary.isAtRest, primary.actsAt == nil,
            !primary.awaitsRevert, !primary.backups.isEmpty
        else { return false }
        hibernation = Hibernation(of: primary, promoting: standby, &generator)
        return true
    }

    func continueStop() {
        guard let stop = hibernation else { return }
        let site = stop.site
        switch stop.phase {
        case .settling(let limit):
            if stop.isUndisturbed, !isCalm {
                if stage.now < limit { return }
                stop.isUndisturbed = false
            }
            site.machine.note(
                .fault,
                "it is scaled to 0\(stop.isUndisturbed ? ", undisturbed" : "")"
            )
            stop.phase = .stopping
            if stop.startsWithExit { exitOperator(stop) } else { site.spec.isStopped = true }
            write(during: stop, times: 40)
        case .stopping:
            guard site.machine.status?.phase == Plan.Phase.hibernated.rawValue else { return }
            // The longest pause exceeds the time for which a standby trusts a heartbeat.
            let pause: Int = stop.generator.pick([0, 0, 0, 20, 110])
            if pause > 60 { stop.isUndisturbed = false }
            stop.phase = .stopped(until: stage.now + pause * 1_000_000)
            continueStop()
        case .stopped(let end):
            if stage.now < end { return }
            guard let standby = stop.standby else {
                site.machine.note(.fault, "it is scaled up again")
                site.spec.isStopped = false
                hibernation = nil
                return
            }
            if stop.isUndisturbed, !standby.isTrue(.ready) {
                standby.report(SiteChecker.stop, "the standby is not Ready after a clean stop")
            }
            standby.expectsCleanStop = stop.isUndisturbed
            standby.promote(crashingAfter: nil, losingPowerIn: nil)
            site.isRival = true
            let reapplies = options.reappliesSource && stop.isUndisturbed
            stop.phase = .promoting(reappliesSource: reapplies)
            if reapplies { return }
            let delay = stop.generator.seconds(5...40)
            retire(site, in: delay, &stop.generator)
        case .promoting(let reapplies):
            guard stop.standby?.timeline != nil else { return }
            guard reapplies else {
                hibernation = nil
                return
            }
            site.machine.note(.fault, "it is scaled up again, after the switchover")
            (site.spec.isStopped, stop.isUndisturbed) = (false, false)
            stop.phase = .reapplied(at: stage.now)
        case .reapplied(let time):
            // Longer than a start waits for its stores.
            guard site.checkHeld(since: time), stage.now - time < 90_000_000 else {
                retire(site, in: 1_000_000, &stop.generator)
                hibernation = nil
                return
            }
        }
    }

    private func exitOperator(_ stop: Hibernation) {
        stop.site.machine.operatorExits { [unowned site = stop.site, calm = stop.isUndisturbed] in
            let planned = site.machine.record?.plannedStop
            if calm, planned?.stage != .ended || planned?.problem != nil {
                site.report(SiteChecker.stop, "the operator exited without saving the last writes")
            }
            site.spec.isStopped = true
            site.machine.startOperator()
        }
    }

    /// Whether both sites match their specs and no fault is pending or still undetected.
    private var isCalm: Bool {
        let recently = stage.now - 45_000_000
        guard let timeline = primary.timeline, timeline.revert == nil, timeline.beganAt < recently,
            standby?.spec.follows == primary.spec.stores,
            standby?.replicaDelay == 0, standby?.machine.wallOffset == primary.machine.wallOffset,
            standby?.spec.isEncrypted == primary.spec.isEncrypted,
            primary.buckets.allSatisfy({ $0.downUntil < recently && $0.lostSegmentAt == nil })
        else { return false }
        return living.allSatisfy { site in
            (site.unsettled == nil || site.replicaDelay > 0) && site.machine.run?.changesLeft == nil
                && (site.isStandby || site.machine.lostAnswers == 0)
        }
    }

    /// A busy client, whose writes race with the stop.
    private func write(during stop: Hibernation, times: Int) {
        guard times > 0, case .stopping = stop.phase else { return }
        write(to: stop.site, &stop.generator)
        stage.plan(in: stop.generator.within(20_000...600_000)) { [unowned self] in
            write(during: stop, times: times - 1)
        }
    }
}

extension Site {
    /// Checks that a source runs no member after an undisturbed switchover, unless a store has
    /// failed since its spec was applied again. Returns whether it is still stopped.
    fileprivate func checkHeld(since time: Int) -> Bool {
        if machine.processes.compactMap(\.active).isEmpty { return true }
        if buckets.allSatisfy({ $0.downUntil < time }) {
            report(SiteChecker.held, "the source started after its standby was promoted")
        }
        return false
    }

    /// Checks that a promotion claims "nothing was lost" only when true, and always after an
    /// undisturbed switchover.
    func checkCleanStop(_ data: Replica.AppliedState, of source: Site) {
        guard let (claim, _) = promotion, claim.isLossless else {
            guard expectsCleanStop else { return }
            let text = machine.record?.restores?.last?.source ?? ""
            return report(SiteChecker.stop, "an undisturbed switchover promoted \(text)")
        }
        stage.count(.lossRuledOut)
        let timeline = source.position(asOf: foundedAt).map { source.timelines[$0] }
        let last = timeline?.acknowledged(asOf: foundedAt) ?? 0
        let users = timeline?.states.first { $0.revision == last }?.users ?? 0
        if timeline?.held(data, since: last) == true, data.auth.revision >= users { return }
        // The manual's exception: the source has started again within 90 seconds of its stop, and
        // could not tell the store that the standby reads.
        let stopped = completeUntil(foundedAt - 90_000_000, of: source)
        let stores = (spec.follows ?? []).map(world.bucket)
        if replicaDelay > 0 || stores.allSatisfy({ $0.downUntil > stopped }),
            timeline?.held(data, since: timeline?.acknowledged(asOf: stopped) ?? 0) == true
        {
            return
        }
        report(
            SiteChecker.stop,
            "the promotion of revision \(data.revision) said that nothing was lost, but site "
                + "\(source.name) had acknowledged revision \(last) and auth revision \(users)"
        )
    }
}
