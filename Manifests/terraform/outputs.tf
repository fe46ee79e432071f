output "inventory" {
  description = "Ansible inventory: tofu output -raw inventory >inventory.yaml"
  value = yamlencode({
    etcd = {
      vars = { ansible_user = "admin" }
      hosts = {
        for host in aws_instance.host : host.tags.Name => {
          ansible_host = host.public_ip
          etcd_address = host.private_ip
        }
      }
    }
  })
}

output "vpc_id" {
  description = "The VPC, for clients or for peering."
  value       = aws_vpc.this.id
}
