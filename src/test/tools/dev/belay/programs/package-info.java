/**
 * A Debian test guest that runs real applications, together with clients for those applications.
 */
@NullMarked
package dev.belay.programs;

import org.jspecify.annotations.NullMarked;
