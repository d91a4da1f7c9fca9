/**
 * Access to the operating system and the JVM: clocks, system calls, programs, files and threads.
 */
@NullMarked
package dev.belay.os;

import org.jspecify.annotations.NullMarked;
