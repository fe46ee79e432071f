"""Continuous backup into real S3 servers, behind a proxy that fails."""
