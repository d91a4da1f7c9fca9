# Two servers and a witness on one machine, for evaluation or as a template. For production, see docs/docker.md.
#
#   docker compose up --build
#
# Use `docker kill` and `docker start` to power a server off and on.
name: belay

x-machine: &machine
  image: belay:${BELAY_VERSION:-latest}
  pull_policy: never # the image is built locally
  # A killed server stays down until you start it.
  restart: "no"
  cap_drop: [ALL]
  # At least ten times the CPU share of other containers: Docker maps this to a weight of 1000 to 1400 (default: 100).
  cpu_shares: 26200
  # Time to evacuate the VMs when the container is stopped.
  stop_grace_period: 4m
  tmpfs: [/run]
  devices:
    - /dev/net/tun # VM NICs, and encryption if the kernel lacks WireGuard
  sysctls:
    # Strict filtering drops packets while encryption is being turned on, and a container cannot change it itself.
    net.ipv4.conf.all.rp_filter: 2
  logging:
    options: {max-size: 10m, max-file: "3"}

x-server: &server
  <<: *machine
  cap_add:
    - NET_ADMIN # encryption, VM NICs, the bridge, and the packet filter that isolates a VM when its lease expires
    - NET_RAW # probes uplinks
    - SYS_NICE # prioritizes the node over its VMs, so that high load is not mistaken for a failure
    - SYS_PTRACE # sends checkpoint messages without delay, which shortens checkpoints by up to 40 ms
    # Together with SYS_PTRACE, these let the node run QEMU as an unprivileged user and still control it.
    - DAC_OVERRIDE
    - KILL
    - SETGID
    - SETPCAP
    - SETUID
  depends_on:
    # The witness stops last, so that the servers keep quorum while they shut down.
    witness: {condition: service_started}

x-environment: &environment
  BELAY_MEMORY_MIB: ${BELAY_MEMORY_MIB:-2048}
  BELAY_ENCRYPT: "true"
  # HTTPS on the cluster network. Plain HTTP stays on each container's loopback interface.
  BELAY_HTTP_REMOTE: "true"
  BELAY_FENCE_SECRET_FILE: /etc/belay/fencing/secret
  BELAY_TOKEN_FILE: /etc/belay/shared/token

services:
  alpha:
    <<: *server
    container_name: belay-alpha
    hostname: alpha
    environment:
      <<: *environment
      BELAY_NODE_NAME: alpha
      BELAY_CLIENT_ADDRESS: 10.94.1.11
    networks:
      cluster: {ipv4_address: 10.94.0.11}
      clients: {ipv4_address: 10.94.1.11}
    volumes:
      - ./belay.conf:/etc/belay/belay.conf:ro
      - alpha:/var/lib/belay
      - shared:/etc/belay/shared
      - fencing:/etc/belay/fencing

  bravo:
    <<: *server
    container_name: belay-bravo
    hostname: bravo
    environment:
      <<: *environment
      BELAY_NODE_NAME: bravo
      BELAY_CLIENT_ADDRESS: 10.94.1.12
    networks:
      cluster: {ipv4_address: 10.94.0.12}
      clients: {ipv4_address: 10.94.1.12}
    volumes:
      - ./belay.conf:/etc/belay/belay.conf:ro
      - bravo:/var/lib/belay
      - shared:/etc/belay/shared
      - fencing:/etc/belay/fencing

  witness:
    <<: *machine
    # All services use the image that is built here.
    build:
      context: ../..
      network: ${BELAY_BUILD_NETWORK:-default}
      args:
        BASE_IMAGE: ${BELAY_BASE_IMAGE:-debian:13-slim}
    cap_add: [NET_ADMIN, SYS_NICE]
    depends_on:
      # The nodes check their fence agents when they start.
      power: {condition: service_started}
    container_name: belay-witness
    hostname: witness
    environment:
      <<: *environment
      BELAY_NODE_NAME: witness
    networks:
      cluster: {ipv4_address: 10.94.0.13}
    volumes:
      - ./belay.conf:/etc/belay/belay.conf:ro
      - witness:/var/lib/belay
      - shared:/etc/belay/shared
      - fencing:/etc/belay/fencing

  # Fencing device: powers off unreachable servers. Only this container has access to the Docker socket.
  power:
    image: belay:${BELAY_VERSION:-latest}
    pull_policy: never
    container_name: belay-power
    entrypoint: [/usr/lib/belay/docker/power]
    cap_drop: [ALL]
    tmpfs: [/var/lib/belay] # avoids an anonymous volume
    environment:
      BELAY_POWER: belay-alpha belay-bravo
      BELAY_POWER_ADDRESS: 10.94.0.14
      BELAY_FENCE_SECRET_FILE: /etc/belay/fencing/secret
    healthcheck: {disable: true}
    networks:
      cluster: {ipv4_address: 10.94.0.14}
    volumes:
      - ${BELAY_DOCKER_SOCKET:-/var/run/docker.sock}:/var/run/docker.sock
      - fencing:/etc/belay/fencing:ro

  # Prints the next steps and exits.
  guide:
    image: belay:${BELAY_VERSION:-latest}
    pull_policy: never
    container_name: belay-guide
    entrypoint: [/usr/lib/belay/docker/what-next, alpha=10.94.0.11, bravo=10.94.0.12, witness=10.94.0.13]
    # Starts last, so that `docker compose up -d` returns when the cluster is ready.
    depends_on:
      alpha: {condition: service_healthy}
      bravo: {condition: service_healthy}
      witness: {condition: service_healthy}
    environment:
      BELAY_CONSOLE: https://10.94.0.13:7350
    cap_drop: [ALL]
    healthcheck: {disable: true}
    tmpfs: [/var/lib/belay]
    networks:
      cluster: {ipv4_address: 10.94.0.15}

networks:
  cluster:
    ipam:
      config: [{subnet: 10.94.0.0/24}]
  clients:
    ipam:
      # Containers use addresses below .64. The rest are for VMs.
      config: [{subnet: 10.94.1.0/24, ip_range: 10.94.1.0/26}]

volumes:
  alpha:
  bravo:
  witness:
  shared:
  fencing:
