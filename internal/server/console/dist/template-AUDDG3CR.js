import{a}from"./chunk-3FWXOX74.js";export{a as PAGE_TEMPLATE};
