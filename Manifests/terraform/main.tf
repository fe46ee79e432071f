# Three Debian 12 hosts in three availability zones of a new VPC, for the role in ../ansible.

terraform {
  required_version = ">= 1.6"

  required_providers {
    aws = {
      source  = "hashicorp/aws"
      version = "~> 6.0"
    }
  }
}

provider "aws" {
  region = var.region
}

locals {
  # Keyed by number, so that a change of var.name replaces no host.
  hosts = {
    for index, zone in var.zones : index + 1 => {
      zone   = "${var.region}${zone}"
      subnet = cidrsubnet(var.vpc_cidr, 2, index)
    }
  }
}

data "aws_ami" "debian" {
  owners      = ["136693071363"] # The Debian project
  most_recent = true

  filter {
    name   = "name"
    values = ["debian-12-amd64-*"]
  }
}

resource "aws_key_pair" "admin" {
  key_name_prefix = "${var.name}-"
  public_key      = var.ssh_public_key
}

resource "aws_instance" "host" {
  for_each = local.hosts

  ami                    = data.aws_ami.debian.id
  instance_type          = var.instance_type
  key_name               = aws_key_pair.admin.key_name
  subnet_id              = aws_subnet.zone[each.key].id
  vpc_security_group_ids = [aws_security_group.hosts.id]
  tags                   = { Name = "${var.name}-${each.key}" }

  # A replacement gets the same address, so clients keep their endpoints.
  private_ip = cidrhost(each.value.subnet, 10)

  root_block_device {
    volume_type = "gp3"
    volume_size = var.disk_gib
    encrypted   = true
    tags        = { Name = "${var.name}-${each.key}" }

    # The disk has the member's data and snapshots, and one edit can replace all hosts.
    delete_on_termination = false
  }

  metadata_options {
    http_endpoint = "enabled"
    http_tokens   = "required"
  }

  lifecycle {
    # A new image or key would otherwise replace all three hosts at once, with their data.
    ignore_changes = [ami, key_name]
  }

  depends_on = [aws_route.internet]
}
