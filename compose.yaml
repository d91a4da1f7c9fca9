# Two servers and a witness on this machine: docker compose up --build. See docs/docker.md.
name: belay
include:
  - deployment/docker/compose.yaml
