"""Follows the runbooks of the manual on one machine; see Tests/System/test-runbooks."""
