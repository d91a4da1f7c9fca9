package dev.belay.model;

/** What the user wants of a VM. */
public enum DesiredState {
    RUNNING,
    STOPPED
}
