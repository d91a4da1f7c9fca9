package dev.belay.replica;

/** What runs VMs on this server, by its three sides. */
public record Hypervisor(Replicas replicas, PairOperations pairs, ServerInspector inspector) {}
