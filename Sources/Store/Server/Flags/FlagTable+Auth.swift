extension FlagTable {
    static let auth: [Flag] = [
        Flag(
            "auth-token",
            .text,
            "simple",
            "Token type: simple, or jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=5m."
        ),
        Flag("auth-token-ttl", .unsigned, "300", "Seconds until an unused simple token expires."),
        Flag("bcrypt-cost", .unsigned, "10", "Cost of new password hashes, from 4 to 31."),
    ]
}
