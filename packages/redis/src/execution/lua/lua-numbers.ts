/**
 * The part of the prelude that corrects the functions whose numbers differ from Redis's, mostly because C's `long` has
 * 32 bits in the engine and 64 in Redis. Each gives Redis's result or an error.
 */

const SHARED = `
local floor, abs, modf, find, match, gsub, sub, rep, byte, char =
  math.floor, math.abs, math.modf, string.find, string.match, string.gsub, string.sub, string.rep, string.byte, string.char
local function whole(value, name)
  if not (abs(value) < 2^63) then error("bad argument to '" .. name .. "' (number has no 64-bit representation)") end
  return (modf(value))
end
local function halves(value) return floor(value / 2^32) % 2^32, value % 2^32 end`;

const FORMAT = `
local function digitsOf(value, base)
  local text, high, low = '', halves(value)
  repeat
    local both = high % base * 2^32 + low
    high, low, text = floor(high / base), floor(both / base), sub('0123456789abcdef', both % base + 1, both % base + 1) .. text
  until high == 0 and low == 0
  return text
end
local function formatWide(head, kind, value)
  local flags, width, precision = match(head, '^%%([-+ #0]*)(%d*)(%.?%d*)$')
  local isSigned, hexadecimal = kind == 'd' or kind == 'i', kind == 'x' or kind == 'X'
  local digits = digitsOf(isSigned and abs(value) or value, hexadecimal and 16 or kind == 'o' and 8 or 10)
  local sign = isSigned and (value < 0 and '-' or match(flags, '%+') or match(flags, ' ')) or ''
  if find(flags, '#') and hexadecimal then sign = '0x' elseif find(flags, '#') and kind == 'o' then digits = '0' .. digits end
  local pads = precision == '' and find(flags, '0') and not find(flags, '%-')
  local least = pads and (tonumber(width) or 0) - #sign or tonumber(sub(precision, 2)) or 0
  local text = sign .. rep('0', least - #digits) .. digits
  return '%' .. (match(flags, '%-') or '') .. width .. 's', kind == 'X' and string.upper(text) or text
end
function string.format(...)
  local values, at = {...}, 1
  if type(values[1]) == 'string' then values[1] = gsub(values[1], '(%%[-+ #0]*%d?%d?%.?%d?%d?)(.)', function(head, kind)
    if kind ~= '%' then at = at + 1 end
    local value = find('diouxXc', kind, 1, true) and tonumber(values[at])
    if not value or (value < 2^31 and value > (find('dic', kind, 1, true) and -2^31 or -1)) then return end
    if kind == 'c' then error("bad argument to 'format' (value out of range)") end
    head, values[at] = formatWide(head, kind, whole(value, 'format'))
    return head
  end) end
  return (format(unpack(values, 1, select('#', ...))))
end`;

const PARSE = `
function _G.tonumber(...)
  local value, text, base = tonumber(...), ...
  if value == 0 and find(text, '0[xX]%s*$') then return nil end
  if not value or not base or modf(base) == 10 then return value end
  local high, low, sign, digits = 0, 0, match(text, '([+-]?)(%w+)')
  base = modf(base)
  for digit in string.gmatch(base == 16 and gsub(digits, '^0[xX]', '') or digits, '.') do
    low = low * base + tonumber(digit, base)
    high, low = high * base + floor(low / 2^32), low % 2^32
    if high >= 2^32 then return 2^64 end
  end
  if sign == '-' and high + low > 0 then high, low = 2^32 - high, -low end
  return high * 2^32 + low
end`;

/**
 * `cmsgpack.pack` and `math.frexp`. The engine clamps a packed number to 64 bits, and leaves the exponent of an
 * infinity undefined.
 */
const EXTREMES = String.raw`
local pack, frexp = cmsgpack.pack, math.frexp
local function checkPacked(value, depth)
  if type(value) == 'number' and abs(value) < math.huge and value ~= -2^63 then whole(value, 'pack') end
  if type(value) ~= 'table' or depth > 16 then return end
  for key, item in pairs(value) do checkPacked(key, depth + 1) checkPacked(item, depth + 1) end
end
function cmsgpack.pack(...)
  local packed = pack(...)
  if find(packed, '\207\127\255\255\255', 1, true) or find(packed, '\211\128\0\0\0', 1, true) then checkPacked({...}, 0) end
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
local random, seedHigh, seedLow = math.random
local function asInt(value) return abs(value) < 2^63 and (modf(value) % 2^32 + 2^31) % 2^32 - 2^31 or 0 end
function math.randomseed(given)
  local seed = asInt(tonumber(given) or error("bad argument #1 to 'randomseed' (number expected, got " .. type(given) .. ')')) % 2^32
  seedHigh, seedLow, restorers.seed = floor(seed / 2^8), seed % 2^8 * 2^16 + 0x330E, function() seedHigh = nil end
end
function math.random(...)
  local bounds, count = {...}, select('#', ...)
  for at, bound in ipairs(bounds) do bounds[at] = tonumber(bound) and asInt(tonumber(bound)) or bound end
  local result = random(unpack(bounds, 1, count))
  if not seedHigh then return result end
  local product = seedLow * 0xECE66D + 11
  seedHigh, seedLow = (seedHigh * 0xECE66D + seedLow * 0x5DE + floor(product / 2^24)) % 2^24, product % 2^24
  local fraction, least = (seedHigh * 2^7 + floor(seedLow / 2^17)) % (2^31 - 1) / (2^31 - 1), bounds[count - 1] or 1
  return count == 0 and fraction or floor(fraction * asInt(bounds[count] - least + 1)) + least
end`;

/**
 * `struct`. An integer of more than four bytes passes through the engine as a string. A `c0` takes its length from the
 * item before it.
 */
const STRUCT = `
local engine = {pack = struct.pack, unpack = struct.unpack, size = struct.size}
local function narrowed(form)
  local integers, at, isBig, hasWide = {}, 0, false, false
  if type(form) ~= 'string' then return form, integers end
  local result = gsub(form, '(%D)(%d*)', function(kind, digits)
    if kind == '>' or kind == '<' then isBig = kind == '>' end
    if find('bBhHiIlLTfdsc', kind, 1, true) then at = at + 1 end
    local bytes = find('lLT', kind, 1, true) and 8 or find('iI', kind, 1, true) and tonumber(digits) or 4
    if not find('bBhHiIlLT', kind, 1, true) then return end
    integers[at] = {bytes = bytes, isBig = isBig, isSigned = kind == 'i' or kind == 'l'}
    hasWide = hasWide or bytes > 4
    if bytes > 8 then error('struct: integers of more than 8 bytes are unsupported in Kvorum') end
    return bytes > 4 and 'c' .. bytes or nil
  end)
  if hasWide and find(form, '!') then error('struct: "!" beside an integer of more than 4 bytes is unsupported in Kvorum') end
  return result, integers, hasWide
end
function struct.size(form) return (engine.size((narrowed(form)))) end
function struct.pack(form, ...)
  local values, narrow, integers = {...}, narrowed(form)
  for at, integer in pairs(integers) do
    local value = tonumber(values[at])
    if value then
      local text, high, low = '', halves(value >= 2^63 and value < 2^64 and value or whole(value, 'pack'))
      for place = 0, integer.bytes - 1 do text = text .. char(floor((place < 4 and low or high) / 256^(place % 4)) % 256) end
      values[at] = integer.bytes <= 4 and low or integer.isBig and string.reverse(text) or text
    elseif integer.bytes > 4 then error("bad argument to 'pack' (number expected)") end
  end
  return (engine.pack(narrow, unpack(values, 1, select('#', ...))))
end
local function unpackCounted(head, tail, data, ...)
  local values = {struct.unpack(head, data, ...)}
  local start, length = table.remove(values), tonumber((table.remove(values))) or error("format 'c0' needs a previous size")
  values[#values + 1] = length == 0 and '' or engine.unpack('c' .. length, data, start)
  local rest = {struct.unpack((match(head, '.*([<>])') or '') .. tail, data, start + length)}
  for _, value in ipairs(rest) do values[#values + 1] = value end
  return unpack(values)
end
function struct.unpack(form, ...)
  local narrow, integers, hasWide = narrowed(form)
  local head, tail = match(hasWide and form or '', '^(.-)c0%f[%D](.*)$')
  if head then return unpackCounted(head, tail, ...) end
  local values = {engine.unpack(narrow, ...)}
  for at, integer in pairs(integers) do
    if integer.bytes > 4 then
      local high, low, text = 0, 0, integer.isBig and values[at] or string.reverse(values[at])
      for place = 1, #text do
        if place <= #text - 4 then high = 256 * high + byte(text, place) else low = 256 * low + byte(text, place) end
      end
      values[at] = (integer.isSigned and byte(text) >= 128 and high - 256^(#text - 4) or high) * 2^32 + low
    end
  end
  return unpack(values)
end`;

/**
 * The code of this part. It expects the engine's own `format` and `tonumber`, and the prelude's `restorers`, as locals.
 */
export const NUMBERS = SHARED + FORMAT + PARSE + EXTREMES + RANDOM + STRUCT;
