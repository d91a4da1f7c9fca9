/**
 * Checks a recorded history for invariant violations. The checker depends only on the JDK, so it
 * shares no code with the system under test.
 */
@NullMarked
package dev.belay.judge;

import org.jspecify.annotations.NullMarked;
