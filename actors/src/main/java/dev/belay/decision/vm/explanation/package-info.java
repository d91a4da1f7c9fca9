/** Status texts for a VM: its state, the cause, and what the operator can do. */
@NullMarked
package dev.belay.decision.vm.explanation;

import org.jspecify.annotations.NullMarked;
