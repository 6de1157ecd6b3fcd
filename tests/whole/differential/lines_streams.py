"""Commands for streams as typed (see `lines`). IDs are explicit, because generated ones would differ."""

from typing import Final

RIGHT_ON_STREAMS: Final = {
    "XADD": "XADD {key} 9-1 f v",
    "XLEN": "XLEN {key}",
    "XRANGE": "XRANGE {key} - +",
    "XREVRANGE": "XREVRANGE {key} + -",
    "XREAD": "XREAD STREAMS {key} {other} 0 0",
    "XREADGROUP": "XREADGROUP GROUP g c STREAMS {key} >",
    "XDEL": "XDEL {key} 1-1",
    "XTRIM": "XTRIM {key} MAXLEN 1",
    "XSETID": "XSETID {key} 99-1",
    "XGROUP": "XGROUP CREATE {key} new 0",
    "XACK": "XACK {key} g 1-1",
    "XPENDING": "XPENDING {key} g",
    "XCLAIM": "XCLAIM {key} g d 0 1-1 2",
    "XAUTOCLAIM": "XAUTOCLAIM {key} g d 0 0",
    "XINFO": "XINFO STREAM {key}",
}

ODD_ON_STREAMS: Final = {
    "XADD": r"""
        XADD x 5
        XADD x 5 a
        XADD x 5 a b c
        XADD x * a
        XADD x MAXLEN 5 *
        XADD x NOMKSTREAM
        XADD x 0 a b
        XADD x 0-0 a b
        XADD n 0-* a b
        XADD n 0-* a b
        XADD n 1-* a b
        XADD n 0-* a b
        XADD x 5-3 a b
        XADD x 5-3 a b
        XADD x 5-* '' ''
        XADD x 6 a b a b
        XADD x 6- a b
        XADD x - a b
        XADD x + a b
        XADD x -5 a b
        XADD x ' 7' a b
        XADD x 7-+1 a b
        XADD x 07-02 a b
        XADD x 7--3 a b
        XADD x 7--03 a b
        XADD x 7--18446744073709551616 a b
        XADD x 7-*1 a b
        XADD x 8-x a b
        XADD x 18446744073709551616 a b
        XADD x 9-18446744073709551616 a b
        XADD none NOMKSTREAM 5 a b
        XADD none nomkstream * a b
        XADD s NOMKSTREAM 5 a b
        XADD x NOMKSTREAM 20 a b
        XADD x MAXLEN 3 21 a b
        XADD x MAXLEN = 3 22 a b
        XADD x MAXLEN ~ 1 23 a b
        XADD x MAXLEN ~ 0 24 a b
        XADD x MAXLEN -1 25 a b
        XADD x MAXLEN x 25 a b
        XADD x MAXLEN ~ 25 a b
        XADD x maxlen 5 minid 3 25 a b
        XADD x MINID 5 MINID 3 25 a b
        XADD x MINID x 25 a b
        XADD x MINID 22-0 25 a b
        XADD x MINID 99 26 a b
        XADD x MINID ~ 99 27 a b
        XADD x LIMIT 5 28 a b
        XADD x LIMIT 0 28 a b
        XADD x LIMIT x 28 a b
        XADD x LIMIT -1 28 a b
        XADD x MAXLEN 5 LIMIT 5 28 a b
        XADD x MAXLEN ~ 5 LIMIT 5 28 a b
        XADD x LIMIT 1 MAXLEN ~ 0 29 a b
        XADD x LIMIT 0 MAXLEN ~ 0 30 a b
        XADD x MAXLEN ~ 0 LIMIT 2 NOMKSTREAM 31 a b
        XADD x 18446744073709551615-18446744073709551614 a b
        XADD x 18446744073709551615-* a b
        XADD x 18446744073709551615-* a b
        XADD s 18446744073709551615-* a b
    """,
    "XRANGE": """
        XRANGE x 1 3
        XRANGE x (1-1 3-0
        XRANGE x (1 (3
        XRANGE x 3 1
        XRANGE x + -
        XRANGE x (+ +
        XRANGE x ( +
        XRANGE x (18446744073709551615-18446744073709551615 +
        XRANGE x - (0-0
        XRANGE x x +
        XRANGE x - x
        XRANGE x - + COUNT 2
        XRANGE x - + COUNT 0
        XRANGE x - + COUNT -1
        XRANGE x - + COUNT x
        XRANGE x - + COUNT
        XRANGE x - + COUNT 3 COUNT 1
        XRANGE x - + x 1
        XRANGE none - + COUNT 0
        XRANGE none - + COUNT x
        XRANGE s - + COUNT 0
        XRANGE s x +
    """,
    "XREVRANGE": """
        XREVRANGE x 3 1
        XREVRANGE x (3 (1-1
        XREVRANGE x 1 3
        XREVRANGE x + - COUNT 2
        XREVRANGE x + - COUNT 0
        XREVRANGE x + (18446744073709551615-18446744073709551615
        XREVRANGE x (0-0 x
    """,
    "XREAD": """
        XREAD STREAMS x
        XREAD STREAMS x x 0
        XREAD COUNT 1 x 0
        XREAD COUNT x STREAMS x 0
        XREAD COUNT 1 STREAMS x 0
        XREAD COUNT 0 STREAMS x 1-1
        XREAD COUNT -1 STREAMS x 1-1
        XREAD STREAMS x none X 1-1 0 0
        XREAD STREAMS x $
        XREAD STREAMS none $
        XREAD STREAMS x >
        XREAD STREAMS x +
        XREAD COUNT 3 STREAMS x none X + + +
        XDEL x 4-0
        XREAD STREAMS x +
        XREAD BLOCK 9223372036854775807 STREAMS x 0
        XREAD STREAMS x (1
        XREAD STREAMS x x 0 2
        XREAD STREAMS x s 0 0
        XREAD STREAMS s x
        XREAD STREAMS x 18446744073709551615-18446744073709551615
        XREAD BLOCK x STREAMS x 0
        XREAD BLOCK -1 STREAMS x 0
        XREAD BLOCK 1.5 STREAMS x 0
        XREAD BLOCK 0 STREAMS x 0
        XREAD GROUP g c STREAMS x 0
        XREAD NOACK STREAMS x 0
        XREAD x x x
    """,
    "XREADGROUP": """
        XREADGROUP GROUP g c STREAMS x
        XREADGROUP GROUP g c STREAMS x x 0
        XREADGROUP GROUP g c COUNT 1 x x
        XREADGROUP NOACK NOACK NOACK STREAMS x >
        XREADGROUP GROUP nope c STREAMS x >
        XREADGROUP GROUP g c STREAMS none >
        XREADGROUP GROUP g c STREAMS s >
        XREADGROUP GROUP g c STREAMS x $
        XREADGROUP GROUP g c STREAMS x -
        XREADGROUP GROUP g c STREAMS x x
        XREADGROUP GROUP g c STREAMS x 0
        XREADGROUP GROUP g new STREAMS x 0
        XREADGROUP GROUP g c COUNT 1 STREAMS x >
        XREADGROUP GROUP g d COUNT 1 NOACK STREAMS x >
        XREADGROUP GROUP g d STREAMS x >
        XREADGROUP GROUP g d STREAMS x >
        XREADGROUP GROUP g e STREAMS x >
        XDEL x 2-1 3
        XREADGROUP GROUP g d STREAMS x 0
        XREADGROUP GROUP g c COUNT 1 STREAMS x 0
        XREADGROUP GROUP g c STREAMS x 1-1
        XGROUP SETID x g 0
        XREADGROUP GROUP g e COUNT 2 STREAMS x x > 0
        XREADGROUP GROUP g e STREAMS x x > >
        XINFO STREAM x FULL
    """,
    "XDEL": """
        XDEL none x
        XDEL s x
        XDEL x x
        XDEL x 1-1 x
        XDEL x 1-1 1-1 9
        XDEL x 2-1 3-0 3-1 4
        XINFO STREAM x
        XDEL x 0
    """,
    "XTRIM": """
        XTRIM x MAXLEN
        XTRIM x MAXLEN ~
        XTRIM x LIMIT 5
        XTRIM x LIMIT 0
        XTRIM x NOMKSTREAM 5
        XTRIM x MAXLEN 2 x
        XTRIM none MAXLEN 2
        XTRIM none MAXLEN x
        XTRIM s MAXLEN 2
        XTRIM x MINID 2
        XTRIM x MINID 2-1
        XTRIM x MINID -
        XTRIM x MAXLEN ~ 1
        XTRIM x MINID ~ 3
        XTRIM x MAXLEN 99
        XTRIM x MAXLEN ~ 0 LIMIT 1
        XTRIM x MAXLEN ~ 0 LIMIT 0
        XTRIM x MAXLEN 0
        XINFO STREAM x
    """,
    "XSETID": """
        XSETID none 5
        XSETID none x
        XSETID s 5
        XSETID x 1
        XSETID x x
        XSETID x 50
        XSETID x $
        XSETID x 50 ENTRIESADDED
        XSETID x 50 ENTRIESADDED x
        XSETID x 50 ENTRIESADDED -1
        XSETID x 50 ENTRIESADDED 1
        XSETID x 50 ENTRIESADDED 90
        XSETID x 50 MAXDELETEDID 60
        XSETID x 50 MAXDELETEDID x
        XSETID x 50 MAXDELETEDID 2-1 ENTRIESADDED 91
        XSETID x 50 MAXDELETEDID 0
        XINFO STREAM x
        XINFO GROUPS x
        XTRIM x MAXLEN 0
        XSETID x 1
        XSETID x 18446744073709551615-18446744073709551615
        XADD x 60-* a b
        XADD x 5 a b
    """,
    "XGROUP": """
        XGROUP
        XGROUP NOPE
        XGROUP CREATE x g
        XGROUP CREATE x g 0
        XGROUP create x n x
        XGROUP CREATE x n -
        XGROUP CREATE x n $
        XGROUP CREATE x n2 2-1 ENTRIESREAD 2
        XGROUP CREATE x n3 2-1 ENTRIESREAD -2
        XGROUP CREATE x n3 2-1 ENTRIESREAD x
        XGROUP CREATE x n3 2-1 ENTRIESREAD
        XGROUP CREATE x n3 2-1 NOPE
        XGROUP CREATE x n3 2-1 ENTRIESREAD -1 ENTRIESREAD 1
        XGROUP CREATE x n3 2-1 MKSTREAM MKSTREAM MKSTREAM MKSTREAM
        XGROUP CREATE none g $
        XGROUP CREATE s g $ MKSTREAM
        XGROUP CREATE x g $ MKSTREAM
        XGROUP CREATE none2 g x MKSTREAM
        XGROUP CREATE none g $ MKSTREAM
        XGROUP CREATE none3 g 5 mkstream entriesread 1
        XINFO GROUPS none
        XINFO GROUPS none3
        XGROUP SETID x g
        XGROUP SETID x nope 0
        XGROUP SETID gone g 0
        XGROUP SETID s g 0
        XGROUP SETID x g x
        XGROUP SETID x g +
        XGROUP SETID x g -
        XGROUP SETID x g $ ENTRIESREAD 3
        XGROUP SETID x g $ MKSTREAM
        XGROUP SETID x g $ ENTRIESREAD 3 ENTRIESREAD 4
        XGROUP SETID x g 2-1
        XINFO GROUPS x
        XGROUP CREATECONSUMER x g
        XGROUP CREATECONSUMER x g c
        XGROUP CREATECONSUMER x g e
        XGROUP CREATECONSUMER x nope e
        XGROUP CREATECONSUMER gone g e
        XGROUP DELCONSUMER x g e
        XGROUP DELCONSUMER x g c
        XGROUP DELCONSUMER x g nope
        XGROUP DELCONSUMER x nope e
        XGROUP DELCONSUMER s nope e
        XGROUP DESTROY x
        XGROUP DESTROY x n
        XGROUP DESTROY x nope
        XGROUP DESTROY gone nope
        XGROUP DESTROY s nope
        XGROUP HELP
        XGROUP HELP x
    """,
    "XACK": """
        XACK none g x
        XACK x nope x
        XACK s g x
        XACK x g x
        XACK x g 1-1 x
        XACK x g 1-1 1-1 9
        XACK x g 2-1
        XINFO STREAM x FULL
    """,
    "XPENDING": """
        XPENDING none g
        XPENDING x nope
        XPENDING s g
        XPENDING x g - +
        XPENDING x g - + 10
        XPENDING x g - + 1
        XPENDING x g (1-1 3 10
        XPENDING x g + - 10
        XPENDING x g - + 0
        XPENDING x g - + -1
        XPENDING x g - + x
        XPENDING x g x + 10
        XPENDING x g - x 10
        XPENDING x g (18446744073709551615-18446744073709551615 + 10
        XPENDING x g - (0-0 10
        XPENDING x g - + 10 c
        XPENDING x g (1-1 + 10 c
        XPENDING x g - + 10 nope
        XPENDING x g IDLE 0 - + 10
        XPENDING x g IDLE 1000000 - + 10 c
        XPENDING x g IDLE x - + 10 c
        XPENDING x g IDLE 0 - +
        XPENDING x g IDLE - + 10
        XPENDING x g - + 10 c d
        XPENDING x g IDLE 0 - + 10 c d
        XACK x g 1-1 2-1
        XPENDING x g
        XPENDING x g - + 10
    """,
    "XCLAIM": """
        XCLAIM none g d 0 1-1
        XCLAIM x nope d x 1-1
        XCLAIM s nope d x 1-1
        XCLAIM x g d x 1-1
        XCLAIM x g d -1 1-1
        XCLAIM x g c 1000000 1-1
        XCLAIM x g e 0 x
        XCLAIM x g e 0 3
        XCLAIM x g e 0 1-1 NOPE
        XCLAIM x g e 0 1-1 3 FORCE
        XCLAIM x g e 1000000 4 FORCE JUSTID
        XCLAIM x g e 0 99 FORCE
        XCLAIM x g f 0 2-1 3 JUSTID
        XCLAIM x g f 0 2-1 RETRYCOUNT 7
        XCLAIM x g f 0 2-1 RETRYCOUNT x
        XCLAIM x g f 0 2-1 RETRYCOUNT
        XCLAIM x g f 0 2-1 RETRYCOUNT -1
        XCLAIM x g f 0 2-1 IDLE x
        XCLAIM x g f 0 2-1 IDLE 1000000
        XCLAIM x g f 0 2-1 IDLE -5 JUSTID
        XCLAIM x g f 0 2-1 TIME x
        XCLAIM x g f 0 2-1 TIME 1000
        XCLAIM x g f 0 2-1 TIME -1 JUSTID
        XCLAIM x g f 0 2-1 TIME 9223372036854775807 JUSTID
        XCLAIM x g f 0 2-1 LASTID x
        XCLAIM x g f 0 2-1 LASTID 1
        XCLAIM x g f 0 9 LASTID 3-5
        XDEL x 1-1
        XCLAIM x g f 0 1-1 2-1
        XCLAIM x g f 1000000 1-1 FORCE
        XINFO STREAM x FULL
    """,
    "XAUTOCLAIM": """
        XAUTOCLAIM none g d 0 0
        XAUTOCLAIM x nope d 0 0
        XAUTOCLAIM s g d 0 0
        XAUTOCLAIM x g d x 0
        XAUTOCLAIM x g d 0 x
        XAUTOCLAIM x g d 0 +
        XAUTOCLAIM x g d 0 (18446744073709551615-18446744073709551615
        XAUTOCLAIM x g d 0 - COUNT 0
        XAUTOCLAIM x g d 0 - COUNT x
        XAUTOCLAIM x g d 0 - COUNT
        XAUTOCLAIM x g d 0 - NOPE
        XAUTOCLAIM x g d 1000000 -
        XAUTOCLAIM x g d 0 - COUNT 1
        XAUTOCLAIM x g e 0 (1-1 COUNT 1 JUSTID
        XAUTOCLAIM x g e -1 - justid
        XDEL x 1-1
        XAUTOCLAIM x g e 0 - COUNT 1
        XAUTOCLAIM x g f 1000000 - COUNT 1
        XAUTOCLAIM x g f 0 -
        XINFO STREAM x FULL
    """,
    "XINFO": """
        XINFO
        XINFO NOPE x
        XINFO STREAM
        XINFO STREAM none
        XINFO STREAM s
        XINFO STREAM x FULL
        XINFO STREAM x full count 1
        XINFO STREAM x FULL COUNT 0
        XINFO STREAM x FULL COUNT -1
        XINFO STREAM x FULL COUNT x
        XINFO STREAM x FULL COUNT
        XINFO STREAM x FULL NOPE 1
        XINFO STREAM x NOPE
        XINFO STREAM X
        XINFO GROUPS x
        XINFO GROUPS X
        XINFO GROUPS none
        XINFO GROUPS s
        XINFO GROUPS x g
        XINFO CONSUMERS x g
        XINFO CONSUMERS x nope
        XINFO CONSUMERS none g
        XINFO CONSUMERS s g
        XINFO CONSUMERS x
        XINFO HELP
        XINFO HELP x
    """,
}
"""Unusual commands by name; `start` contains the streams x and X."""
