package dev.belay.model;

/** The power state that the user has requested for a VM. */
public enum DesiredState {
    RUNNING,
    STOPPED
}
