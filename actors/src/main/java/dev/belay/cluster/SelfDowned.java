package dev.belay.cluster;

/**
 * Published on the event stream when this node has been downed, by itself or by other nodes. The
 * process will soon restart in order to rejoin the cluster. Until then it remains connected to its
 * side of the partition.
 */
public record SelfDowned() {}
