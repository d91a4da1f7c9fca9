/**
 * Checks the recorded history of a chaos test for violated guarantees. This package depends only on
 * the JDK, so it shares no code with the system under test.
 */
@NullMarked
package dev.belay.judge;

import org.jspecify.annotations.NullMarked;
