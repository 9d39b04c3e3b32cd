import{a,b,c}from"./chunk-OAKWLGEO.js";import"./chunk-7MNSJXQV.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
