"""The subcommands of Tests/Benchmarks/measure.

A module's docstring is its help. `configure` adds its options, and `measure` runs it.
"""
