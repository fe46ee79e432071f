package typealias EtcdMemberID = String
