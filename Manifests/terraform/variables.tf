variable "name" {
  description = "Prefix of the resource names. The hosts are NAME-1, NAME-2 and NAME-3."
  type        = string
  default     = "etcd"

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{0,39}$", var.name))
    error_message = "Use up to 40 lower-case letters, digits and hyphens, starting with a letter."
  }
}

variable "region" {
  description = "AWS region, such as eu-west-1."
  type        = string
}

variable "zones" {
  description = "Letters of the three availability zones. Changing one replaces its host."
  type        = list(string)
  default     = ["a", "b", "c"]

  validation {
    condition     = length(var.zones) == 3 && length(distinct(var.zones)) == 3
    error_message = "List three different zones, so that the cluster survives the loss of one."
  }
}

variable "vpc_cidr" {
  description = "IPv4 range of the new VPC, from /16 to /26. Changing it replaces every host."
  type        = string
  default     = "10.42.0.0/24"

  validation {
    condition     = can(cidrnetmask(var.vpc_cidr)) && can(regex("/(1[6-9]|2[0-6])$", var.vpc_cidr))
    error_message = "Give an IPv4 range from /16 to /26, such as 10.42.0.0/24."
  }
}

variable "ssh_public_key" {
  description = "OpenSSH public key for the user admin. A change affects only new hosts."
  type        = string

  validation {
    condition     = can(regex("^ssh-(ed25519|rsa) ", var.ssh_public_key))
    error_message = "Give the contents of an Ed25519 or RSA .pub file."
  }
}

variable "ssh_cidrs" {
  description = "IPv4 ranges that may connect to SSH. Include the machine that runs Ansible."
  type        = set(string)

  validation {
    condition = length(var.ssh_cidrs) > 0 && alltrue([
      for cidr in var.ssh_cidrs : try(cidrnetmask(cidr) != "0.0.0.0", false)
    ])
    error_message = "List at least one IPv4 range, such as 203.0.113.7/32. /0 is not allowed."
  }
}

variable "client_cidrs" {
  description = "IPv4 ranges, in this VPC or routed to it, that may connect to the client port."
  type        = set(string)
  default     = []

  validation {
    condition = alltrue([
      for cidr in var.client_cidrs : try(cidrnetmask(cidr) != "0.0.0.0", false)
    ])
    error_message = "List IPv4 ranges, such as 10.42.0.0/24. /0 is not allowed."
  }
}

variable "instance_type" {
  description = "An x86-64 instance type. A change stops the hosts: apply it to one at a time."
  type        = string
  default     = "m6i.large"
}

variable "disk_gib" {
  description = "Size of each host's disk, in GiB."
  type        = number
  default     = 30

  validation {
    condition     = var.disk_gib >= 8 && floor(var.disk_gib) == var.disk_gib
    error_message = "Give a whole number of at least 8, the size of Debian's image."
  }
}
