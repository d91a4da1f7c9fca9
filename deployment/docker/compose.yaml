# Two servers and a witness on one machine, to try Belay and to build on. For real servers, see docs/docker.md.
#
#   ./belay package --only image
#   docker compose -f deployment/docker/compose.yaml up
#
# The servers' power is `docker kill` and `docker start`.
name: belay

x-machine: &machine
  image: belay:${BELAY_VERSION:-latest}
  pull_policy: never # no registry has it
  # A killed server stays dead until somebody starts it.
  restart: "no"
  cap_drop: [ALL]
  # At least ten times as much of a busy machine as other containers get: Docker makes a weight of 1000 to 1400 of it, and
  # others have 100.
  cpu_shares: 26200
  # What a stop waits for: the VMs leave first.
  stop_grace_period: 4m
  tmpfs: [/run]
  logging:
    options: {max-size: 10m, max-file: "3"}

x-server: &server
  <<: *machine
  cap_add:
    - NET_ADMIN # the VMs' cards, the bridge, and the gate that shuts a VM off when its lease is over
    - NET_RAW # asks whether an uplink leads anywhere, and keeps a connection's packets over a takeover
    - SYS_NICE # load must not look like death: the node outweighs its VMs
    - SYS_PTRACE # a checkpoint's messages do not wait: lockstep pauses its VM for up to 40 ms less
  devices:
    - /dev/net/tun
  depends_on:
    # Ends last: with it the servers have a majority for as long as they need one.
    witness: {condition: service_started}

x-environment: &environment
  BELAY_MEMORY_MIB: ${BELAY_MEMORY_MIB:-2048}
  BELAY_HTTP_ADDRESS: 0.0.0.0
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

  witness:
    <<: *machine
    cap_add: [SYS_NICE]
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

  # Switches servers off when the others have lost them. Only this container has the engine's socket.
  power:
    image: belay:${BELAY_VERSION:-latest}
    pull_policy: never
    container_name: belay-power
    entrypoint: [/usr/lib/belay/docker/power]
    cap_drop: [ALL]
    tmpfs: [/var/lib/belay] # else Docker makes a volume for it
    environment:
      BELAY_POWER: belay-alpha belay-bravo
      BELAY_TOKEN_FILE: /etc/belay/shared/token
    healthcheck: {disable: true}
    networks:
      cluster: {ipv4_address: 10.94.0.14}
    volumes:
      - ${BELAY_DOCKER_SOCKET:-/var/run/docker.sock}:/var/run/docker.sock
      - shared:/etc/belay/shared:ro
    # Comes last, as nobody needs it earlier: so `docker compose up -d` ends when the cluster is there.
    depends_on:
      alpha: {condition: service_healthy}
      bravo: {condition: service_healthy}
      witness: {condition: service_healthy}

  # Says for whom the cluster waits, then what to do next, and ends.
  guide:
    image: belay:${BELAY_VERSION:-latest}
    pull_policy: never
    container_name: belay-guide
    entrypoint: [/usr/lib/belay/docker/what-next, alpha=10.94.0.11, bravo=10.94.0.12, witness=10.94.0.13]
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
      # Containers have addresses below .64 here; the others are for VMs.
      config: [{subnet: 10.94.1.0/24, ip_range: 10.94.1.0/26}]

volumes:
  alpha:
  bravo:
  witness:
  shared:
