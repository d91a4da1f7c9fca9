package dev.belay.replica;

/**
 * The interfaces of this server's hypervisor: for running VMs, for replicating them to other
 * servers, and for inspection.
 */
public record Hypervisor(Replicas replicas, PairOperations pairs, ServerInspector inspector) {}
