resource "aws_vpc" "this" {
  cidr_block = var.vpc_cidr
  tags       = { Name = var.name }
}

resource "aws_subnet" "zone" {
  for_each = local.hosts

  vpc_id            = aws_vpc.this.id
  availability_zone = each.value.zone
  cidr_block        = each.value.subnet
  tags              = { Name = "${var.name}-${each.key}" }

  # For SSH and apt. Set on the instance, this would replace a host that is stopped during a plan.
  map_public_ip_on_launch = true
}

resource "aws_internet_gateway" "this" {
  vpc_id = aws_vpc.this.id
  tags   = { Name = var.name }
}

resource "aws_route" "internet" {
  route_table_id         = aws_vpc.this.main_route_table_id
  destination_cidr_block = "0.0.0.0/0"
  gateway_id             = aws_internet_gateway.this.id
}

# The rules are inline, so that an apply also removes rules that were added by hand.
resource "aws_security_group" "hosts" {
  name        = "etcd-hosts"
  description = "etcd hosts"
  vpc_id      = aws_vpc.this.id
  tags        = { Name = var.name }

  ingress {
    description = "SSH"
    protocol    = "tcp"
    from_port   = 22
    to_port     = 22
    cidr_blocks = var.ssh_cidrs
  }

  ingress {
    description = "Members"
    protocol    = "tcp"
    from_port   = 2379
    to_port     = 2380
    self        = true
  }

  dynamic "ingress" {
    for_each = length(var.client_cidrs) > 0 ? [var.client_cidrs] : []
    content {
      description = "Clients"
      protocol    = "tcp"
      from_port   = 2379
      to_port     = 2379
      cidr_blocks = ingress.value
    }
  }

  egress {
    description = "Members"
    protocol    = "tcp"
    from_port   = 2379
    to_port     = 2380
    self        = true
  }

  dynamic "egress" {
    for_each = [80, 443]
    content {
      description = "Debian packages"
      protocol    = "tcp"
      from_port   = egress.value
      to_port     = egress.value
      cidr_blocks = ["0.0.0.0/0"]
    }
  }
}
