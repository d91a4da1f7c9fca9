/** The admin actor, and the three interfaces through which features reach the cluster. */
@NullMarked
package dev.belay.admin;

import org.jspecify.annotations.NullMarked;
