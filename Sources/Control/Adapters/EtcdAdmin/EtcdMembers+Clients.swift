import ClusterAPI
import EtcdClient
import EtcdProto
import GRPC
import NIOCore
package import Planning

extension EtcdMembers {
    package func queryClientCertificates(
        at urls: [String],
        reconnect: ClientCertificateReports.Reconnect
    ) async -> [ClientCertificateReports.Report] {
        await withTaskGroup(of: (Int, ClientCertificateReports.Report).self) { group in
            for (index, url) in urls.enumerated() {
                group.addTask { (index, await self.report(of: url, reconnect)) }
            }
            var reports: [(Int, ClientCertificateReports.Report)] = []
            for await report in group { reports.append(report) }
            return reports.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    private func report(of url: String, _ reconnect: ClientCertificateReports.Reconnect) async
        -> ClientCertificateReports.Report
    {
        var request = CertificatesRequest()
        request.reconnect = reconnect.serialNumbers
        request.minAgeMs = reconnect.minAge.components.seconds * 1000
        do throws(EtcdClientError) {
            let response = try await client(url).certificates(request, timeout: .seconds(2))
            let uses = response.certificates.map(ClientCertificateReports.Use.init)
            return .clients(uses, uptime: .milliseconds(response.uptimeMs))
        } catch {
            return error.status.code == .unimplemented ? .unsupported : .failed("\(error.status)")
        }
    }
}

extension ClientCertificateReports.Use {
    fileprivate init(_ presented: PresentedCertificate) {
        self.init()
        name = presented.commonName.escapingControls()
        address = presented.address
        serialNumber = presented.serialNumber
        authority = presented.authorityKeyID
        notBefore = Timestamp(seconds: presented.notBefore)
        notAfter = Timestamp(seconds: presented.notAfter)
        firstAge = .milliseconds(presented.firstAgeMs)
        lastAge = .milliseconds(presented.lastAgeMs)
        if presented.connections == 0 { state = presented.draining > 0 ? .draining : .gone }
    }
}
