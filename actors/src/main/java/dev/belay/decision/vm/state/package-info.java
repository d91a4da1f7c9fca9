/** A VM's states, the events that change them, and the right to run it. */
@NullMarked
package dev.belay.decision.vm.state;

import org.jspecify.annotations.NullMarked;
