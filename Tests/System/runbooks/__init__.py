"""Follows the manual's runbooks; see Tests/System/test-runbooks and `.ci/kubernetes runbooks`."""
