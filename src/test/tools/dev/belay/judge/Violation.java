package dev.belay.judge;

/**
 * A broken promise.
 *
 * @param rule which one, in a word
 * @param at in ns, on the history's clock
 */
public record Violation(String rule, long at, String vm, String description) {}
