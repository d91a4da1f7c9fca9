package dev.belay.decision.task;

public enum TaskState {
    RUNNING,
    DONE,
    FAILED,
    CANCELED
}
