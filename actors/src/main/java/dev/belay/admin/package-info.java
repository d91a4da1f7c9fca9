/** The interface between the HTTP API and the cluster. */
@NullMarked
package dev.belay.admin;

import org.jspecify.annotations.NullMarked;
