"""One reading of an EtcdCluster's status."""

from . import Json


class Status:
    def __init__(self, resource: Json) -> None:
        self.fields: Json = resource.get("status", {})
        generation = resource["metadata"]["generation"]
        self.is_current = self.fields.get("observedGeneration") == generation
        self.conditions = {each["type"]: each for each in self.fields.get("conditions", [])}

    def holds(self, condition: str) -> bool:
        """Whether it is True for the current generation."""
        return bool(self.is_current and self.conditions.get(condition, {}).get("status") == "True")

    def message(self, condition: str) -> str:
        return str(self.conditions.get(condition, {}).get("message", ""))

    @property
    def recoverable_revision(self) -> int:
        recoverable = self.fields.get("backup", {}).get("recoverable", {})
        return int(recoverable.get("to", {}).get("revision", 0))

    def __str__(self) -> str:
        members = self.fields.get("members", [])
        parts = [" ".join(f"{m['name']}:{m.get('role')}:{m.get('health')}" for m in members)]
        usual = {"Ready": None, "Stalled": "False", "Available": "True", "BackupHealthy": "True"}
        for name, value in usual.items():
            if (each := self.conditions.get(name)) and each["status"] != value:
                parts.append(f"{name}={each['status']} {each.get('reason')}: {self.message(name)}")
        return " | ".join(parts)
