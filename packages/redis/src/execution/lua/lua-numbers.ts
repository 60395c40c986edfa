/**
 * The part of the prelude that corrects the functions whose numbers differ from Redis's, mostly because C's `long` has
 * 32 bits in the engine and 64 in Redis. Each gives Redis's result or an error.
 */

const SHARED = `
local abs = math.abs
local floor = math.floor
local modf = math.modf
local byte = string.byte
local char = string.char
local find = string.find
local gsub = string.gsub
local match = string.match
local rep = string.rep
local sub = string.sub

local function isOneOf(letter, letters) return find(letters, letter, 1, true) ~= nil end

local function toInt64(value, name)
  if not (abs(value) < 2^63) then error("bad argument to '" .. name .. "' (number has no 64-bit representation)") end
  return (modf(value))
end

local function halves(value) return floor(value / 2^32) % 2^32, value % 2^32 end`;

const FORMAT = `
local function digitsOf(value, base)
  local text = ''
  local high, low = halves(value)
  repeat
    local lowWithCarry = high % base * 2^32 + low
    local digit = lowWithCarry % base
    text = sub('0123456789abcdef', digit + 1, digit + 1) .. text
    high = floor(high / base)
    low = floor(lowWithCarry / base)
  until high == 0 and low == 0
  return text
end

local BASES = {d = 10, i = 10, u = 10, o = 8, x = 16, X = 16}

-- Returns a string conversion and its argument, which replace the conversion of a 64-bit integer.
local function formatWide(head, kind, value)
  local flags, width, precision = match(head, '^%%([-+ #0]*)(%d*)(%.?%d*)$')
  local base = BASES[kind]
  local isSigned = isOneOf(kind, 'di')
  local digits = digitsOf(isSigned and abs(value) or value, base)
  local prefix = ''
  if isSigned and value < 0 then
    prefix = '-'
  elseif isSigned then
    prefix = match(flags, '%+') or match(flags, ' ') or ''
  elseif find(flags, '#') then
    if base == 16 then prefix = '0x' end
    if base == 8 then digits = '0' .. digits end
  end
  local digitsMin = tonumber(sub(precision, 2)) or 0
  local padsWithZeros = precision == '' and find(flags, '0') and not find(flags, '%-')
  if padsWithZeros then digitsMin = (tonumber(width) or 0) - #prefix end
  local text = prefix .. rep('0', digitsMin - #digits) .. digits
  if kind == 'X' then text = string.upper(text) end
  local alignment = match(flags, '%-') or ''
  return '%' .. alignment .. width .. 's', text
end

function string.format(...)
  local values = {...}
  local at = 1
  local function widen(head, kind)
    if kind ~= '%' then at = at + 1 end
    local value = isOneOf(kind, 'diouxXc') and tonumber(values[at])
    if not value then return end
    local lowerBound = isOneOf(kind, 'dic') and -2^31 or -1
    if value > lowerBound and value < 2^31 then return end
    if kind == 'c' then error("bad argument to 'format' (value out of range)") end
    local conversion, text = formatWide(head, kind, toInt64(value, 'format'))
    values[at] = text
    return conversion
  end
  if type(values[1]) == 'string' then values[1] = gsub(values[1], '(%%[-+ #0]*%d?%d?%.?%d?%d?)(.)', widen) end
  return (format(unpack(values, 1, select('#', ...))))
end`;

const PARSE = `
function _G.tonumber(...)
  local text, base = ...
  local value = tonumber(...)
  if value == 0 and find(text, '0[xX]%s*$') then return nil end
  if not value or not base or modf(base) == 10 then return value end
  local sign, digits = match(text, '([+-]?)(%w+)')
  base = modf(base)
  if base == 16 then digits = gsub(digits, '^0[xX]', '') end
  local high = 0
  local low = 0
  for digit in string.gmatch(digits, '.') do
    low = low * base + tonumber(digit, base)
    high = high * base + floor(low / 2^32)
    low = low % 2^32
    if high >= 2^32 then return 2^64 end
  end
  if sign == '-' and high + low > 0 then
    high = 2^32 - high
    low = -low
  end
  return high * 2^32 + low
end`;

/**
 * `cmsgpack.pack` and `math.frexp`. The engine clamps a packed number to 64 bits, and leaves the exponent of an
 * infinity undefined.
 */
const EXTREMES = String.raw`
local pack = cmsgpack.pack
local frexp = math.frexp

local function checkPacked(value, depth)
  if type(value) == 'number' and abs(value) < math.huge and value ~= -2^63 then toInt64(value, 'pack') end
  if type(value) ~= 'table' or depth > 16 then return end
  for key, item in pairs(value) do
    checkPacked(key, depth + 1)
    checkPacked(item, depth + 1)
  end
end

function cmsgpack.pack(...)
  local packed = pack(...)
  local mayBeClamped = find(packed, '\207\127\255\255\255', 1, true) or find(packed, '\211\128\0\0\0', 1, true)
  if mayBeClamped then checkPacked({...}, 0) end
  return packed
end

function math.frexp(...)
  local fraction, exponent = frexp(...)
  return fraction, abs(fraction) < 1 and exponent or 0
end`;

/**
 * `math.random`. A script that sets a seed gets Redis's `lrand48`, in two halves of 24 bits. Other scripts get the
 * engine's sequence.
 */
const RANDOM = `
local random = math.random
local seedHigh
local seedLow

local function toInt32(value)
  if not (abs(value) < 2^63) then return 0 end
  return (modf(value) % 2^32 + 2^31) % 2^32 - 2^31
end

function math.randomseed(given)
  local number = tonumber(given)
  if not number then error("bad argument #1 to 'randomseed' (number expected, got " .. type(given) .. ')') end
  local seed = toInt32(number) % 2^32
  seedHigh = floor(seed / 2^8)
  seedLow = seed % 2^8 * 2^16 + 0x330E
  restorers.seed = function() seedHigh = nil end
end

function math.random(...)
  local bounds = {...}
  local count = select('#', ...)
  for at, bound in ipairs(bounds) do
    local number = tonumber(bound)
    if number then bounds[at] = toInt32(number) end
  end
  local result = random(unpack(bounds, 1, count))
  if not seedHigh then return result end
  local product = seedLow * 0xECE66D + 11
  seedHigh = (seedHigh * 0xECE66D + seedLow * 0x5DE + floor(product / 2^24)) % 2^24
  seedLow = product % 2^24
  local top31Bits = seedHigh * 2^7 + floor(seedLow / 2^17)
  local fraction = top31Bits % (2^31 - 1) / (2^31 - 1)
  if count == 0 then return fraction end
  local least = bounds[count - 1] or 1
  return floor(fraction * toInt32(bounds[count] - least + 1)) + least
end`;

/**
 * `struct`. An integer of more than four bytes passes through the engine as a string. A `c0` takes its length from the
 * item before it.
 */
const STRUCT = `
local engine = {pack = struct.pack, unpack = struct.unpack, size = struct.size}

-- Returns the format for the engine, its integers by position, and whether one of them has more than four bytes.
local function narrowFormat(form)
  local integers = {}
  local at = 0
  local isBigEndian = false
  local hasWide = false
  if type(form) ~= 'string' then return form, integers end
  local result = gsub(form, '(%D)(%d*)', function(kind, digits)
    if kind == '>' or kind == '<' then isBigEndian = kind == '>' end
    if isOneOf(kind, 'bBhHiIlLTfdsc') then at = at + 1 end
    if not isOneOf(kind, 'bBhHiIlLT') then return end
    local bytes = 4
    if isOneOf(kind, 'lLT') then bytes = 8 end
    if isOneOf(kind, 'iI') then bytes = tonumber(digits) or 4 end
    integers[at] = {bytes = bytes, isBigEndian = isBigEndian, isSigned = kind == 'i' or kind == 'l'}
    hasWide = hasWide or bytes > 4
    if bytes > 8 then error('struct: integers of more than 8 bytes are unsupported in Kvorum') end
    return bytes > 4 and 'c' .. bytes or nil
  end)
  if hasWide and find(form, '!') then
    error('struct: "!" beside an integer of more than 4 bytes is unsupported in Kvorum')
  end
  return result, integers, hasWide
end

local function encodeInteger(value, integer)
  local needsTopBit = value >= 2^63 and value < 2^64
  if not needsTopBit then value = toInt64(value, 'pack') end
  local high, low = halves(value)
  if integer.bytes <= 4 then return low end
  local text = ''
  for place = 0, integer.bytes - 1 do
    local half = place < 4 and low or high
    text = text .. char(floor(half / 256^(place % 4)) % 256)
  end
  return integer.isBigEndian and string.reverse(text) or text
end

local function decodeInteger(text, integer)
  if not integer.isBigEndian then text = string.reverse(text) end
  local highBytes = #text - 4
  local high = 0
  local low = 0
  for place = 1, highBytes do high = 256 * high + byte(text, place) end
  for place = highBytes + 1, #text do low = 256 * low + byte(text, place) end
  local isNegative = integer.isSigned and byte(text) >= 128
  if isNegative then high = high - 256^highBytes end
  return high * 2^32 + low
end

function struct.size(form)
  local narrow = narrowFormat(form)
  return (engine.size(narrow))
end

function struct.pack(form, ...)
  local values = {...}
  local narrow, integers = narrowFormat(form)
  for at, integer in pairs(integers) do
    local value = tonumber(values[at])
    if value then
      values[at] = encodeInteger(value, integer)
    elseif integer.bytes > 4 then
      error("bad argument to 'pack' (number expected)")
    end
  end
  return (engine.pack(narrow, unpack(values, 1, select('#', ...))))
end

local function unpackCounted(head, tail, data, ...)
  local values = {struct.unpack(head, data, ...)}
  local start = table.remove(values)
  local lastValue = table.remove(values)
  local length = tonumber(lastValue)
  if not length then error("format 'c0' needs a previous size") end
  values[#values + 1] = length == 0 and '' or engine.unpack('c' .. length, data, start)
  local byteOrder = match(head, '.*([<>])') or ''
  local rest = {struct.unpack(byteOrder .. tail, data, start + length)}
  for _, value in ipairs(rest) do values[#values + 1] = value end
  return unpack(values)
end

function struct.unpack(form, ...)
  local narrow, integers, hasWide = narrowFormat(form)
  if hasWide then
    local head, tail = match(form, '^(.-)c0%f[%D](.*)$')
    if head then return unpackCounted(head, tail, ...) end
  end
  local values = {engine.unpack(narrow, ...)}
  for at, integer in pairs(integers) do
    if integer.bytes > 4 then values[at] = decodeInteger(values[at], integer) end
  end
  return unpack(values)
end`;

/**
 * The code of this part. It expects the engine's own `format` and `tonumber`, and the prelude's `restorers`, as locals.
 */
export const NUMBERS = SHARED + FORMAT + PARSE + EXTREMES + RANDOM + STRUCT;
